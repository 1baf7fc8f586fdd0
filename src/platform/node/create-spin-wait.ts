import { performance } from 'node:perf_hooks';
import { SpinWait } from '../spin-wait.js';
import { afterMessages } from './after-messages.js';

/** Makes the spin wait of a thread: by default 0.1 ms. Waking a thread takes about 20 µs, and costs the thread that wakes it as much again. */
export const createSpinWait = (ms = 0.1): SpinWait | undefined =>
  new SpinWait(ms, () => performance.now(), afterMessages);
