// The guarantees that docs/guides/distributed.md makes for each of its consumers.
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, onTestFailed, onTestFinished } from 'vitest';
import { start } from '../../support/programs.js';
import { waitFor } from '../../support/wait-for.js';
import { type Broker, type Inspector, LONG_LEASE_MS } from './brokers.js';
import { bodyOf, type Consumer, Consumers, createGuideProject, ids, wordsOf } from './consumers.js';
import type { Server } from './servers.js';

const MESSAGES = 10_000;
/**
 * Low enough that two consumers cannot exhaust the messages in five rounds, even with those that they finish while
 * draining.
 */
const SAVES_IN_A_ROUND = 600;
/** The `processConcurrency` of the programs. A quorum queue lets a channel have only 32 unconfirmed commands. */
const CONCURRENT_SAVES = 50;
const SHORT_LEASE_MS = 2_000;
const DRAINED = { code: 143, stdout: '', stderr: '' };

/** One of the two consumers gets a signal, after the given number of further saves. */
interface Round {
  readonly signal: 'SIGKILL' | 'SIGTERM';
  readonly victim: 0 | 1;
  readonly saves: number;
}

async function randomRounds(signals: Round['signal'][]): Promise<Round[]> {
  const seed = Number(process.env.SEED ?? randomInt(2 ** 31));
  onTestFailed(() => console.error(`to get the same signals again, set SEED=${seed}`));
  const moment = fc.record({ victim: fc.constantFrom(0, 1), saves: fc.integer({ min: 1, max: SAVES_IN_A_ROUND }) });
  const moments = await fc.sample(fc.noBias(moment), { seed, numRuns: signals.length });
  return moments.map((each, round) => ({ ...each, signal: signals[round] as Round['signal'] }));
}

async function drain(consumer: Consumer): Promise<void> {
  consumer.signal('SIGTERM');
  consumer.allow(Number.POSITIVE_INFINITY);
  expect(await consumer.ended).toEqual(DRAINED);
}

/** A proxy to a server, which the test can disconnect. */
async function proxyTo(port: number): Promise<{ port: number; cut(): void }> {
  const sockets: Socket[] = [];
  const proxy = createServer((near) => {
    const far = connect(port, '127.0.0.1');
    sockets.push(...[near, far].map((socket) => socket.on('error', () => undefined)));
    near.pipe(far).pipe(near);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  function cut(): void {
    proxy.close();
    for (const socket of sockets) socket.destroy();
  }
  onTestFinished(cut);
  return { port: (proxy.address() as AddressInfo).port, cut };
}

/** Registers the tests. Returns what further tests of the same file need. */
export function testGuarantees(broker: Broker): { url(): string; queue(): Inspector } {
  let server: Server;
  let queue: Inspector;
  const url = () => broker.url(server.port);
  const settings = (leaseMs = LONG_LEASE_MS) => ({ ...broker.settings, BROKER_URL: url(), LEASE_MS: `${leaseMs}` });

  beforeAll(async () => {
    server = await broker.start();
  });
  afterAll(() => server?.close());
  beforeEach(async () => {
    queue = await broker.inspect(url());
  });
  afterEach(() => queue.close());

  /** Runs two consumers, replaces the one that a round ends, and drains both after the last round. */
  async function play(rounds: Round[], startOne: () => Promise<Consumer>): Promise<void> {
    const two: [Consumer, Consumer] = [await startOne(), await startOne()];
    const bothWork = () => Promise.all(two.map((consumer) => consumer.reaches(() => consumer.asked > 0)));
    for (const { signal, victim, saves } of rounds) {
      await bothWork();
      const consumer = two[victim];
      two[1 - victim]?.allow(SAVES_IN_A_ROUND);
      // An acknowledged message is never redelivered. If this one is acknowledged unsaved, its result is missing at the
      // end.
      if (signal === 'SIGKILL') consumer.loseNextSave();
      consumer.allow(saves, () => {
        consumer.signal(signal);
        if (signal === 'SIGTERM') consumer.allow(Number.POSITIVE_INFINITY);
      });
      expect(await consumer.ended).toEqual({ ...DRAINED, code: signal === 'SIGKILL' ? null : 143 });
      two[victim] = await startOne();
    }
    await bothWork();
    await Promise.all(two.map(drain));
    await queue.whenLeft?.();
  }

  it('each message is acknowledged, none before it is saved, and only kill -9 makes one run twice', async () => {
    const consumers = new Consumers();
    const withLease = (ms: number) => () => consumers.start(broker.program, settings(ms));
    const rounds = await randomRounds(['SIGTERM', 'SIGTERM', 'SIGKILL', 'SIGTERM', 'SIGKILL']);
    await queue.publish(ids(MESSAGES).map(bodyOf));

    // With only SIGTERM, each solved message was solved once, saved and acknowledged. The rest are available
    // immediately.
    await play(rounds.slice(0, 2), withLease(LONG_LEASE_MS));
    expect(consumers.executions()).toEqual(consumers.savedIds());
    expect(await queue.unacknowledged()).toBe(MESSAGES - consumers.saved.size);
    expect(await queue.available()).toBe(MESSAGES - consumers.saved.size);

    await play(rounds.slice(2), withLease(SHORT_LEASE_MS));

    // RabbitMQ's message count is accurate only while no consumer holds any, so one more consumer processes the rest.
    const left = await queue.unacknowledged();
    const last = await withLease(SHORT_LEASE_MS)();
    last.allow(Number.POSITIVE_INFINITY);
    while (last.asked < left) {
      const { asked } = last;
      await last.reaches(() => last.asked > asked);
    }
    await last.reaches(async () => (await queue.unacknowledged()) === 0);
    await drain(last);

    expect(await queue.unacknowledged()).toBe(0);
    expect(await queue.failed()).toEqual([]);
    expect(ids(MESSAGES).filter((id) => consumers.saved.get(id) !== wordsOf(id))).toEqual([]);
  });

  const when = broker.returnsAtExit ? 'at the exit' : 'immediately';
  it(`a drain returns the waiting messages ${when}, and finishes those that run`, async () => {
    const consumers = new Consumers();
    const hold = join(consumers.home, 'hold');
    writeFileSync(hold, '');
    await queue.publish(ids(1_000).map(bodyOf));
    const consumer = await consumers.start(broker.program, settings());
    const waiting = async () => 1_000 - (await queue.available()) - consumers.executions().length;
    await consumer.reaches(async () => consumers.executions().length > 0 && (await waiting()) > 0);
    consumer.signal('SIGTERM');
    if (!broker.returnsAtExit) await consumer.reaches(async () => (await waiting()) === 0);
    consumer.allow(Number.POSITIVE_INFINITY);
    rmSync(hold);
    expect(await consumer.ended).toEqual(DRAINED);
    await queue.whenLeft?.();
    expect(consumers.savedIds()).toEqual(consumers.executions());
    expect(await queue.unacknowledged()).toBe(1_000 - consumers.saved.size);
  });

  it('a drain that ends with a burst of acknowledgements keeps all of them', async () => {
    const consumers = new Consumers();
    await queue.publish(ids(1_000).map(bodyOf));
    for (let round = 0; round < 3; round++) {
      const consumer = await consumers.start(broker.program, settings());
      await consumer.reaches(() => consumer.asked === CONCURRENT_SAVES);
      await drain(consumer);
      await queue.whenLeft?.();
      expect(await queue.unacknowledged()).toBe(1_000 - consumers.saved.size);
    }
  });

  it('the worker and save function in the guide dead-letter failed messages, and the run continues', async () => {
    const home = createGuideProject();
    const bad = ['no JSON', '{"id":9}'];
    await queue.publish([...bad, bodyOf(1)]);
    const consumer = start('node', [broker.program], home, settings());
    const saved = (id: number) =>
      waitFor(() => expect(readFileSync(join(home, `words-${id}.txt`), 'utf8')).toBe(`${wordsOf(id)}`));
    await saved(1);
    await waitFor(async () => expect((await queue.failed()).sort()).toEqual(bad));
    await queue.publish([bodyOf(2)]);
    await saved(2);
    consumer.signal('SIGTERM');
    expect(await consumer.ended).toEqual(DRAINED);
    expect(await queue.unacknowledged()).toBe(0);
  });

  it.each([
    ['it waits for messages', 1],
    ['it processes messages', 1_000],
  ])('a connection that is lost while %s ends the program with an error', async (_, count) => {
    const proxy = await proxyTo(server.port);
    await queue.publish(ids(count).map(bodyOf));
    const consumer = await new Consumers().start(
      broker.program,
      { ...broker.settings, BROKER_URL: broker.url(proxy.port) },
      1,
    );
    await consumer.reaches(async () => consumer.asked > 0 && (await queue.unacknowledged()) < count);
    proxy.cut();
    consumer.allow(Number.POSITIVE_INFINITY);
    expect(await consumer.ended).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/closed?\b|terminated|ECONN|EPIPE/i),
    });
  });

  return { url, queue: () => queue };
}
