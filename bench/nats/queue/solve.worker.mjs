import { setTimeout as pause } from 'node:timers/promises';
import { exposeSolver } from '../../../dist/node/worker.js';

exposeSolver(({ n, ms }) => (ms === 0 ? n : pause(ms, n)));
