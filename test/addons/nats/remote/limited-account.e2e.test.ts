// Remote workers on accounts that refuse the object store, which holds the values above `max_payload`.
import { randomUUID } from 'node:crypto';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { createPool } from 'rearguard';
import { remote, serve } from 'rearguard/nats';
import { inlineWorker } from 'rearguard/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { natsServer } from '../../../support/nats/server.js';

const MAX_PAYLOAD = 200_000;
const LARGE = 2 * MAX_PAYLOAD;
const PASSWORD = randomUUID();
const user = (name: string, denied = 'nothing') =>
  `{ user: ${name}, password: "${PASSWORD}", permissions: { publish: { deny: ["${denied}"] } } }`;

const server = natsServer({
  config: `
    max_payload: ${MAX_PAYLOAD}
    authorization { timeout: 20 }
    accounts {
      A { jetstream: enabled, users: [${user('noPieces', '$O.>')}] }
      B { jetstream: enabled, users: [${user('noCreate', '$JS.API.STREAM.CREATE.OBJ_rearguard-remote-jobs')}] }
      C { jetstream: { max_streams: 1 }, users: [${user('oneStream')}] }
      D { jetstream: { max_bytes_required: true }, users: [${user('maxBytes')}] }
    }`,
});
const login = (name: string) => ({ servers: server().url, user: name, pass: PASSWORD });

/** A task asks for a text of this length, as its result or as the message of its error. */
type Task = { readonly length: number; readonly throws?: boolean };

function open(account: string, { name = 'jobs', retry = 0 } = {}) {
  const where = { connection: login(account), name };
  const solve = vi.fn(({ length, throws }: Task) => {
    if (throws) throw new Error('x'.repeat(length));
    return 'x'.repeat(length);
  });
  const machinePool = createPool(inlineWorker(solve), { size: 1, concurrencyPerWorker: 16 });
  const machine = serve(machinePool, where);
  const pool = createPool(remote<(task: Task) => string>(where), { retry });
  onTestFinished(async () => {
    await Promise.allSettled([pool.terminate(), machine.close()]);
    await machinePool.close();
  });
  /** Resolves with the length of the result, or the cause of the failure. Rejects if the machine fails. */
  const run = (task: Task) =>
    Promise.race([
      machine.closed,
      pool.run(task).then(
        ({ length }) => length,
        ({ cause }) => cause,
      ),
    ]);
  return { run, solve };
}

const refused = (what: 'result' | 'error', reason: string) =>
  expect.objectContaining({
    name: 'ConnectionError',
    code: 'REARGUARD_CONNECTION_ERROR',
    message: expect.stringMatching(`^the ${what} is too large for one message: .*${reason}`),
  });

async function expectOnlyLargeOutcomesFail(account: string, reason: string): Promise<void> {
  const { run } = open(account);
  expect(await run({ length: LARGE })).toEqual(refused('result', reason));
  expect(await run({ length: LARGE, throws: true })).toEqual(refused('error', reason));
  expect(await run({ length: 1 })).toBe(1);
}

it.each([
  ['may not write to the object store', 'noPieces', 'Permissions Violation for Publish to ".O'],
  ['may not create the object store', 'noCreate', 'Permissions Violation for Publish to ".JS.API.STREAM.CREATE'],
  ['has reached its limit of streams', 'oneStream', 'maximum number of streams reached'],
])('a large result or error fails only its task if the account %s', (_, account, reason) =>
  expectOnlyLargeOutcomesFail(account, reason),
);

it('a large result or error fails only its task if the account requires max_bytes', async () => {
  const nc = await connect(login('maxBytes'));
  onTestFinished(() => nc.close());
  const { streams } = await jetstreamManager(nc);
  const subjects = ['rearguard.remote.jobs.tasks.*.*.*'];
  await streams.add({ name: 'rearguard-remote-jobs', subjects, retention: 'workqueue', max_bytes: 1e7 });
  await expectOnlyLargeOutcomesFail('maxBytes', 'max bytes set');
});

it('the other outcomes of a report arrive, also those that are too large only together', async () => {
  const { run, solve } = open('noPieces', { name: 'mixed' });
  // Many short tasks make the chunks grow, so that the outcomes below share reports.
  await Promise.all(Array.from({ length: 1_000 }, () => run({ length: 1 })));
  solve.mockClear();
  const medium = 0.6 * MAX_PAYLOAD;
  const kinds: [Task, unknown][] = [
    [{ length: 1 }, 1],
    [{ length: LARGE }, refused('result', 'Permissions Violation')],
    [{ length: medium }, medium],
    [{ length: LARGE, throws: true }, refused('error', 'Permissions Violation')],
    [{ length: medium }, medium],
    [{ length: 2, throws: true }, expect.objectContaining({ message: 'xx' })],
  ];
  const cases = Array.from({ length: 6 }, () => kinds).flat();
  expect(await Promise.all(cases.map(([task]) => run(task)))).toEqual(cases.map(([, outcome]) => outcome));
  expect(solve).toHaveBeenCalledTimes(cases.length);
});

it("the caller's retry repeats a task whose result was refused", async () => {
  const { run, solve } = open('noPieces', { name: 'retried', retry: 1 });
  solve.mockReturnValueOnce('x'.repeat(LARGE));
  expect(await run({ length: 1 })).toBe(1);
  expect(solve).toHaveBeenCalledTimes(2);
});
