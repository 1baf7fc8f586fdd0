// What a journal costs if one task has very many results. Each measurement runs in a new process.
// `--scale` multiplies the rows. To see whether memory grows with them, compare the peak with that of `--scale 5`.
import { compare } from '../support/compare.mjs';
import { LOADS } from './loads.mjs';

export const segments = (args) => compare(new URL('./child.mjs', import.meta.url), LOADS, args, { peer: 'none' });
