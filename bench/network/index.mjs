// `remote` against BullMQ, with a caller that awaits the results. bench/RESULTS.md has the method.
import { compare } from '../support/compare.mjs';
import { fleetVersions } from '../support/versions.mjs';
import { LOADS } from './loads.mjs';

export const network = (args) =>
  compare(new URL('./child.mjs', import.meta.url), LOADS, args, {
    runtime: fleetVersions(),
    peer: ['bullmq', 'before'],
    poolSize: 'one worker per client',
  });
