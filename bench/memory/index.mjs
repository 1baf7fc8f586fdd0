// The memory of a job whose results are large, and whose writer is slow. Each measurement runs in a new process.
// A small `--scale` ends the job before the backlog has grown.
import { compare } from '../support/compare.mjs';
import { LOADS } from './loads.mjs';

export const memory = (args) => compare(new URL('./child.mjs', import.meta.url), LOADS, args);
