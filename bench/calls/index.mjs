// The start of a pool, and single calls as a server makes them. Each measurement runs in a new process.
// All pools use their defaults, except that the peers keep 8 tasks in flight per worker in `observable` and `mapAsync`.
// The row `threads.js` shows bare calls on two spawned threads, and does not count as a peer. The load `one-core` needs
// Linux's `taskset`.
import { compare } from '../support/compare.mjs';
import { LOADS } from './loads.mjs';

export const calls = (args) => compare(new URL('./child.mjs', import.meta.url), LOADS, args);
