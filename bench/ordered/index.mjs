// Whether a slow task leaves the workers of an `ordered` stream idle, and how many tasks a slow writer lets pile up.
import { compare } from '../support/compare.mjs';
import { LOADS } from './loads.mjs';

export const ordered = (args) =>
  compare(new URL('./child.mjs', import.meta.url), LOADS, args, { peer: 'before', poolSize: '8 or 32 workers' });
