import { setTimeout as sleep } from 'node:timers/promises';

export default (ms) => (ms > 0 ? sleep(ms, ms) : ms);
