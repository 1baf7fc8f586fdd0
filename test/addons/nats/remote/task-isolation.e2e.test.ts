// The properties of `properties/isolation.test.ts`, with a real server between the caller and the workers.
import { randomUUID } from 'node:crypto';
import { createPool } from 'rearguard';
import { remote, serve } from 'rearguard/nats';
import { describe, it, onTestFinished } from 'vitest';
import {
  abortedTasksSeeNoNeighbour,
  builtInsStayUnchanged,
  failuresStayWithTheirTask,
  loggedFailuresAreSafe,
  openPool,
  resultsArriveAsClones,
  type Target,
} from '../../../properties/support/isolation-promises.js';
import { natsServer } from '../../../support/nats/server.js';

const server = natsServer();

function open(): Target {
  const where = { connection: server().url, name: randomUUID() };
  const machine = serve(openPool(), where);
  const pool: Target['pool'] = createPool(remote(where));
  onTestFinished(async () => void (await Promise.allSettled([pool.terminate(), machine.close()])));
  return { pool, stopped: machine.closed };
}

describe('with remote', () => {
  it('a result arrives as structuredClone would copy it', () => resultsArriveAsClones(open));

  it('whatever a solver throws fails only its own task', () => failuresStayWithTheirTask(open));

  it('a logged failure shows no task and no control character', () => loggedFailuresAreSafe(open));

  it('a task that is aborted because another has failed cannot read that task', () => abortedTasksSeeNoNeighbour(open));

  it('no task, result or error runs as code or changes a built-in prototype', () => builtInsStayUnchanged(open));
});
