// Whether a slow task leaves the workers of an `ordered` stream idle, and how many tasks a slow writer lets pile up.
// The tasks block their threads without using a core. The backlog is the number of tasks that have been read but not
// yet consumed. There is no peer, so compare with `--before`.
import { compare } from '../support/compare.mjs';
import { LOADS } from './loads.mjs';

export const ordered = (args) =>
  compare(new URL('./child.mjs', import.meta.url), LOADS, args, { peer: 'before', poolSize: '8 or 32 workers' });
