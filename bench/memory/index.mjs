// The memory of a job whose results are large, and whose writer is slow. Each measurement runs in a new process.
import { compare } from '../support/compare.mjs';
import { LOADS } from './loads.mjs';

export const memory = (args) => compare(new URL('./child.mjs', import.meta.url), LOADS, args);
