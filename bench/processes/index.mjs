// Pools of child processes. Each measurement runs in a new process.
import { compare } from '../support/compare.mjs';
import { LOADS } from './loads.mjs';

export const processes = (args) => compare(new URL('./child.mjs', import.meta.url), LOADS, args);
