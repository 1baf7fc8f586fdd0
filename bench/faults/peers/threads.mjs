import { Pool, spawn, Worker } from 'threads';
import { WORKERS } from '../limits.mjs';
import { oneByOne } from './one-by-one.mjs';

/** threads.js has no timeout and cannot cancel a running task. */
export default async function threads(resourceLimits) {
  const pool = Pool(() => spawn(new Worker('../workers/threads.mjs', { resourceLimits })), WORKERS);
  return {
    submit: oneByOne((task) => pool.queue((solve) => solve(task))),
    close: () => pool.terminate(true),
  };
}
