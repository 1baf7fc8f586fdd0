import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { workerPool } from 'rearguard';
import { natsPool, openNatsPool, openNatsQueue, serveWorkers } from 'rearguard/nats';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom, toArray } from 'rxjs';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { type GuideServers, startAsInGuide } from '../support/nats/guide-servers.js';

const name = 'divisors';
let site: GuideServers;
beforeAll(async () => {
  site = await startAsInGuide('nats-server.conf');
  return site.close;
});

/** Returns its task. It fails `fail`, and gives `parent` a child. */
const worker = inlineWorker<string, string>((task, { enqueue }) => {
  if (task === 'fail') throw new Error('no');
  if (task === 'parent') enqueue('child');
  return task;
});

function serve(): void {
  const host = serveWorkers({ connection: site.as('host'), name, worker, size: 1 });
  onTestFinished(() => host.close());
}

const run = (scheduler: string[], more = {}): Promise<unknown[]> =>
  lastValueFrom(natsPool({ connection: site.as('controller'), name, scheduler, ...more }).pipe(toArray()));

async function login(user: string): Promise<NatsConnection> {
  const nc = await connect(site.as(user));
  onTestFinished(() => nc.close());
  return nc;
}

async function expectNoPublish(user: string, subject: string): Promise<void> {
  const nc = await login(user);
  const events = nc.status();
  nc.publish(subject);
  for await (const event of events)
    if (event.type === 'error')
      return expect(event.error.message).toContain(`Permissions Violation for Publish to "${subject}"`);
  throw new Error('the connection was closed');
}

async function expectNoSubscribe(user: string, subject: string): Promise<void> {
  const nc = await login(user);
  const heard = new Promise((resolve) => nc.subscribe(subject, { callback: resolve }));
  expect(await heard).toMatchObject({ message: expect.stringContaining('Permissions Violation for Subscription') });
}

describe('a host with the permissions of the guide', () => {
  it('does its work, with large tasks and results too', async () => {
    serve();
    const large = 'x'.repeat(2 ** 20);
    const letters: number[] = [];
    const deadLetters = { next: ({ index }: { index: number }) => letters.push(index) };
    expect((await run(['a', large, 'fail'], { deadLetters })).sort()).toEqual(['a', large]);
    expect(letters).toEqual([2]);
    await using pool = openNatsPool({ connection: site.as('controller'), name });
    expect(await pool.run('b')).toBe('b');
    expect(await pool.run(large)).toBe(large);
  });

  it('can enqueue child tasks', async () => {
    serve();
    expect(await run(['parent'])).toEqual(['parent', 'child']);
  });

  it('can fail a task, which ends a run without deadLetters', async () => {
    serve();
    await expect(run(['fail'])).rejects.toMatchObject({ name: 'TaskError' });
  });

  it('can read and delete the tasks of other hosts', async () => {
    serve();
    await run(['a']);
    await jetstream(await login('controller')).publish(`rg.${name}.requests.other`, 'for another host');
    const [nc, stream, filter] = [await login('host'), `RG_${name}_REQUESTS`, `rg.${name}.requests.other`];
    const { streams, consumers } = await jetstreamManager(nc, { checkAPI: false });
    const info = await consumers.add(stream, { name: 'curious', filter_subject: filter, ack_policy: 'none' });
    expect((await jetstream(nc).consumers.getConsumerFromInfo(info).next())?.string()).toBe('for another host');
    expect(await streams.purge(stream, { filter })).toMatchObject({ purged: 1 });
  });

  it('can read the settings and the size of any stream', async () => {
    await (await jetstreamManager(await login('controller'))).streams.add({ name: 'OTHER' });
    const { streams } = await jetstreamManager(await login('host'), { checkAPI: false });
    expect(await streams.info('OTHER')).toMatchObject({ config: { name: 'OTHER' }, state: { bytes: 0 } });
  });

  it.each([
    ['send tasks to another host', 'rg.divisors.requests.other'],
    ['send orders to another host', 'rg.divisors.host.other'],
    ['follow the answers of other hosts', '$JS.API.CONSUMER.CREATE.RG_divisors_REPLIES.curious'],
    ['follow the tasks of another pool', '$JS.API.CONSUMER.CREATE.RG_other_REQUESTS.curious'],
    ['send orders to all hosts', 'rg.divisors.hosts'],
    ['write a checkpoint', 'rg.divisors.state.main'],
    ['create a stream', '$JS.API.STREAM.CREATE.NEW'],
    ['delete a stream', '$JS.API.STREAM.DELETE.RG_divisors_main_STATE'],
    ['purge a stream', '$JS.API.STREAM.PURGE.RG_divisors_main_RESULTS'],
    ['get a stored message', '$JS.API.STREAM.MSG.GET.RG_divisors_main_RESULTS'],
    ['follow a stream', '$JS.API.CONSUMER.CREATE.RG_divisors_main_RESULTS'],
  ])('may not %s', (_what, subject) => expectNoPublish('host', subject));

  it.each([
    ['the tasks of another pool', 'rg.other.requests.*'],
    ['the replies to other users', '_INBOX.>'],
  ])('may not read %s', (_what, subject) => expectNoSubscribe('host', subject));

  it('fails where it may not serve that pool, or not hear answers, and says so', async () => {
    const other = serveWorkers({ connection: site.as('host'), name: 'other', worker, size: 1 });
    await expect(other.closed).rejects.toMatchObject({
      name: 'ConnectionError',
      message: expect.stringContaining('cannot subscribe to rg.other.hosts'),
    });
    const deaf = serveWorkers({ connection: { ...site.as('host'), inboxPrefix: '_INBOX' }, name, worker, size: 1 });
    await expect(deaf.closed).rejects.toMatchObject({
      name: 'ConnectionError',
      message: expect.stringContaining('inboxPrefix'),
    });
  });
});

describe('a queue with the permissions of the guide', () => {
  const EMPTY = { waiting: 0, held: 0, dead: 0 };
  function open(user: string) {
    const queue = openNatsQueue<string>({ connection: site.as(user), name: 'texts', maxDeliveries: 2 });
    onTestFinished(() => queue.close());
    return queue;
  }
  const consume = (): Promise<unknown[]> =>
    lastValueFrom(workerPool({ ...open('consumer').consume({ untilEmpty: true }), worker, size: 1 }).pipe(toArray()));
  const take = async () => (await jetstream(await login('consumer')).consumers.get('RG_texts_TASKS', 'workers')).next();

  beforeAll(async () => {
    await using queue = openNatsQueue({ connection: site.as('controller'), name: 'texts' });
    await queue.counts();
  });

  it('is filled and consumed; a consumer can write, read and purge dead letters', async () => {
    await open('publisher').addAll(['a', 'fail']);
    expect(await consume()).toEqual(['a']);
    const letters: unknown[] = [];
    for await (const { data } of open('consumer').deadLetters()) letters.push(data);
    expect(letters).toEqual(['fail']);
    await (await jetstreamManager(await login('consumer'), { checkAPI: false })).streams.purge('RG_texts_DEAD');
    expect(await open('controller').counts()).toEqual(EMPTY);
  });

  it('runs a task alone that was delivered before', async () => {
    await consume();
    await open('publisher').add('again');
    (await take())?.nak();
    expect(await consume()).toEqual(['again']);
  });

  it('lets a publisher read its size, and a consumer acknowledge a task unsolved', async () => {
    await consume();
    await open('publisher').add('unsolved');
    const { streams } = await jetstreamManager(await login('publisher'), { checkAPI: false });
    expect((await streams.info('RG_texts_TASKS')).state.messages).toBe(1);
    const message = await take();
    expect(message?.json()).toBe('unsolved');
    await message?.ackAck();
    expect(await consume()).toEqual([]);
  });

  it('lets a consumer change the settings that all share', async () => {
    await consume();
    const nc = await login('consumer');
    const { consumers } = await jetstreamManager(nc, { checkAPI: false });
    const config = { ...(await consumers.info('RG_texts_TASKS', 'workers')).config, description: 'changed' };
    const body = JSON.stringify({ stream_name: 'RG_texts_TASKS', config });
    await nc.request('$JS.API.CONSUMER.CREATE.RG_texts_TASKS.workers.rg.texts.tasks', body, { timeout: 30_000 });
    expect((await consumers.info('RG_texts_TASKS', 'workers')).config.description).toBe('changed');
  });

  it.each([
    ['publisher', 'fetch a task', '$JS.API.CONSUMER.MSG.NEXT.RG_texts_TASKS.workers'],
    ['publisher', 'get a stored task', '$JS.API.STREAM.MSG.GET.RG_texts_TASKS'],
    ['publisher', 'acknowledge a task', '$JS.ACK.RG_texts_TASKS.workers.1'],
    ['publisher', 'read a dead letter', '$JS.API.STREAM.MSG.GET.RG_texts_DEAD'],
    ['publisher', 'write a dead letter', 'rg.texts.dead'],
    ['consumer', 'add a task', 'rg.texts.tasks'],
    ...['publisher', 'consumer'].flatMap((user) =>
      ['CREATE', 'PURGE', 'DELETE'].map((verb) => [
        user,
        `${verb} its stream`,
        `$JS.API.STREAM.${verb}.RG_texts_TASKS`,
      ]),
    ),
  ])('a %s may not %s', (user, _what, subject) => expectNoPublish(user, subject));

  it('a publisher may not listen to the tasks of others', () => expectNoSubscribe('publisher', 'rg.texts.tasks'));
});
