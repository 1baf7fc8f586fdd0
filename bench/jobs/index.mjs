// Streams of tasks on a started pool. Each measurement runs in a new process.
// `no-pool` is the cost of the solver alone: two bare threads get all tasks in one message, and return only a checksum.
// In the load `streams`, each stream of a peer has up to 16 calls pending.
// In `chains`, Rearguard's solver adds each child with `context.enqueue()`. The peers submit it from the main thread
// when its parent's result arrives.
import { compare } from '../support/compare.mjs';
import { JOBS } from './jobs.mjs';

export const jobs = (args) => compare(new URL('./child.mjs', import.meta.url), JOBS, args);
