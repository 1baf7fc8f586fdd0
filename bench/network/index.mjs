// `remote` and `addAll` with a server that is near or far, against BullMQ. bench/RESULTS.md has the method.
// The number after `@` in a load's name is the round trip in milliseconds. `call@20`, `calls@20`, `turn@20` and
// `tail@20` guard against a machine that takes tasks too early: compare them with `--before`, at the full `--scale`.
import { findNatsServer, NO_SERVER } from '../../test/support/nats/nats-server.mjs';
import { compare } from '../support/compare.mjs';
import { fail } from '../support/options.mjs';
import { LOADS } from './loads.mjs';

export function network(args) {
  const version = findNatsServer().version ?? fail(NO_SERVER);
  return compare(new URL('./child.mjs', import.meta.url), LOADS, args, {
    runtime: `Node ${process.version}, nats-server ${version}`,
    peer: ['bullmq', 'before'],
    poolSize: 'one worker per machine',
  });
}
