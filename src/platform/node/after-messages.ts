import { setImmediate, setTimeout } from '../../base/interop/real-timers.js';

/** Runs `work` in the next turn of the event loop, after messages that have arrived. Deno calls back `setImmediate` many times before it receives a message, but a timer only once. */
export const afterMessages: (work: () => void) => void = process.versions.deno
  ? (work) => void setTimeout(work, 0)
  : (work) => void setImmediate(work);
