// What a journal costs if one task has very many results. Each measurement runs in a new process.
import { compare } from '../support/compare.mjs';
import { LOADS } from './loads.mjs';

export const segments = (args) => compare(new URL('./child.mjs', import.meta.url), LOADS, args, { peer: 'none' });
