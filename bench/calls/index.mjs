// The start of a pool, and single calls as a server makes them. Each measurement runs in a new process.
import { compare } from '../support/compare.mjs';
import { LOADS } from './loads.mjs';

export const calls = (args) => compare(new URL('./child.mjs', import.meta.url), LOADS, args);
