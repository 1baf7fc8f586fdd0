import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { createPool, workerPool } from 'rearguard';
import { createNatsQueue, remote, serve } from 'rearguard/nats';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom, toArray } from 'rxjs';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { saving } from '../../support/journaled.js';
import { GUIDE_FILES, type GuideServers, startAsInGuide } from '../../support/nats/guide-servers.js';
import { echoThroughQueue } from '../../support/nats/queue-job.js';
import { ROOT, start } from '../../support/programs.js';
import { waitFor } from '../../support/wait-for.js';

let site: GuideServers;
beforeAll(async () => {
  site = await startAsInGuide('nats-server.conf');
  return site.close;
});

/** This worker echoes its task, and throws for the task `fail`. */
const worker = inlineWorker<string, string>((task) => {
  if (task === 'fail') throw new Error('no');
  return task;
});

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
  const observed = new Promise((resolve) => nc.subscribe(subject, { callback: resolve }));
  expect(await observed).toMatchObject({ message: expect.stringContaining('Permissions Violation for Subscription') });
}

describe('remote with the permissions in the guide', () => {
  it('solves small and large tasks', async () => {
    const options = { connection: site.as('remote'), name: 'words' };
    await using machine = createPool(worker, { size: 1 });
    const server = serve(machine, options);
    onTestFinished(() => server.close());
    await using caller = createPool(remote(options));
    for (const task of ['small', 'x'.repeat(5_000_000)]) expect(await caller.run(task)).toHaveLength(task.length);
    expect(site.nodes[0]?.log.filter((line) => /Violation.*words/.test(line))).toEqual([]);
  });

  it.each([
    ['remote', 'rearguard.remote.other.machines'],
    ['remote', '$JS.API.STREAM.DELETE.RG_texts_TASKS'],
  ])('%s may not publish to %s', expectNoPublish);
});

describe('a queue with the permissions in the guide', () => {
  const EMPTY = { waiting: 0, active: 0, dead: 0 };
  function open(user: string) {
    const queue = createNatsQueue<string>({ connection: site.as(user), name: 'texts', maxDeliveries: 2 });
    onTestFinished(() => queue.close());
    return queue;
  }
  const consume = (): Promise<unknown[]> =>
    lastValueFrom(
      workerPool({ ...open('consumer').consume(worker, { untilEmpty: true }), size: 1 }).pipe(saving(), toArray()),
    );
  const take = async () => (await jetstream(await login('consumer')).consumers.get('RG_texts_TASKS', 'workers')).next();

  beforeAll(async () => {
    await using queue = createNatsQueue({ connection: site.as('admin'), name: 'texts' });
    await queue.counts();
  });

  it('is filled and consumed; a consumer can write, read and purge dead letters', async () => {
    await open('publisher').addAll(['a', 'fail']);
    expect(await consume()).toEqual(['a']);
    const letters: unknown[] = [];
    for await (const { data } of open('consumer').deadLetters()) letters.push(data);
    expect(letters).toEqual(['fail']);
    const deniedDirectRead = /user:consumer.*Violation.*DIRECT.GET.RG_texts_DEAD/;
    expect(site.nodes[0]?.log.filter((line) => deniedDirectRead.test(line))).toEqual([]);
    await (await jetstreamManager(await login('consumer'), { checkAPI: false })).streams.purge('RG_texts_DEAD');
    expect(await open('admin').counts()).toEqual(EMPTY);
  });

  it('lets a publisher and a consumer run `queue status`, and a consumer `queue dead` and `queue discard`', async () => {
    const queue = (user: string, action: string, ...flags: string[]) => {
      const login = ['--nats', `${site.servers[0]}`, '--user', user, '--inbox-prefix', `_INBOX_${user}`];
      const args = ['dist/node/cli/rearguard.js', 'queue', action, 'texts', ...flags, ...login];
      return start('node', args, ROOT, { NATS_PASSWORD: site.as(user).pass }).ended;
    };
    const printed = (text: string) => ({ code: 0, stdout: expect.stringContaining(text), stderr: '' });
    await open('publisher').add('fail');
    await consume();
    expect(await queue('publisher', 'status')).toEqual(printed('"dead":1'));
    expect(await queue('consumer', 'dead')).toEqual(printed('"task":"fail"'));
    expect(await queue('consumer', 'discard', '--all')).toEqual(printed('1 deleted'));
    expect(await queue('consumer', 'status')).toEqual(printed('"dead":0'));
  });

  it('tells a consumer who runs `queue machines` that it may not list connections', async () => {
    const login = ['--nats', `${site.servers[0]}`, '--user', 'consumer', '--inbox-prefix', '_INBOX_consumer'];
    const args = ['dist/node/cli/rearguard.js', 'queue', 'machines', 'texts', ...login];
    expect(await start('node', args, ROOT, { NATS_PASSWORD: site.as('consumer').pass }).ended).toEqual({
      code: 1,
      stdout: '',
      stderr: expect.stringMatching(/cannot list the connections.*admin rights.*Permissions Violation/),
    });
  });

  it('lets a publisher use an incomplete queue, and a consumer set ackWait once it is complete', async () => {
    const { streams, consumers } = await jetstreamManager(await login('admin'));
    await streams.delete('RG_texts_DEAD');
    await consumers.delete('RG_texts_TASKS', 'workers');
    await open('publisher').add('a');
    expect(await open('publisher').counts()).toEqual({ ...EMPTY, waiting: 1 });
    await open('admin').counts();
    expect(await echoThroughQueue({ connection: site.as('consumer'), name: 'texts', ackWait: 7_000 }, [])).toEqual([
      'a',
    ]);
    expect((await consumers.info('RG_texts_TASKS', 'workers')).config.ack_wait).toBe(7e9);
  });

  it('runs a redelivered task in isolation', async () => {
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

  it('lets a consumer change the shared settings', async () => {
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
    ['publisher', 'acknowledge a task in the second form', '$JS.ACK._.account.RG_texts_TASKS.workers.1'],
    ['consumer', 'acknowledge a task of another queue', '$JS.ACK._.account.RG_other_TASKS.workers.1'],
    ['publisher', 'read a dead letter directly', '$JS.API.DIRECT.GET.RG_texts_DEAD'],
    ['publisher', 'read a dead letter', '$JS.API.STREAM.MSG.GET.RG_texts_DEAD'],
    ['publisher', 'write a dead letter', 'rg.texts.dead'],
    ['publisher', 'delete a dead letter', '$JS.API.STREAM.MSG.DELETE.RG_texts_DEAD'],
    ['consumer', 'delete a task', '$JS.API.STREAM.MSG.DELETE.RG_texts_TASKS'],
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

describe('a server with a changed file of the guide', () => {
  async function startWith(file: string, change: (text: string) => string): Promise<GuideServers> {
    const text = change(readFileSync(join(GUIDE_FILES, file), 'utf8'));
    const changed = await startAsInGuide('nats-server.conf', 1, { [file]: text });
    onTestFinished(changed.close);
    return changed;
  }

  /** Adds two tasks as `admin`. Runs them and lists the dead letters as `consumer`. */
  async function expectQueueToWork({ as }: GuideServers): Promise<void> {
    await using admin = createNatsQueue<string>({ connection: as('admin'), name: 'texts' });
    await admin.addAll(['a', 'fail']);
    await using queue = createNatsQueue<string>({ connection: as('consumer'), name: 'texts' });
    const pool$ = workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 1 });
    expect(await lastValueFrom(pool$.pipe(saving(), toArray()))).toEqual(['a']);
    const letters: unknown[] = [];
    for await (const { data } of queue.deadLetters()) letters.push(data);
    expect(letters).toEqual(['fail']);
    expect(await admin.counts()).toEqual({ waiting: 0, active: 0, dead: 1 });
  }

  const withSecondAckForm = () =>
    startWith('nats-server.conf', (text) => `${text}\nfeature_flags { js_ack_fc_v2: true }`);

  it('lets a consumer acknowledge with js_ack_fc_v2', async () => expectQueueToWork(await withSecondAckForm()));

  it('lets a remote machine acknowledge with js_ack_fc_v2', async () => {
    const { as } = await withSecondAckForm();
    await using nc = await connect(as('admin'));
    const ackSubjects: string[] = [];
    nc.subscribe('$JS.ACK.*.*.rearguard-remote-words.>', {
      callback: (_, { subject }) => void ackSubjects.push(subject),
    });
    await nc.flush();
    const options = { connection: as('remote'), name: 'words' };
    await using machine = createPool(worker, { size: 1 });
    const server = serve(machine, options);
    onTestFinished(() => server.close());
    await using caller = createPool(remote(options));
    expect(await caller.run('a')).toBe('a');
    await waitFor(() => expect(ackSubjects).not.toEqual([]));
  });

  it('lists dead letters for a consumer who may not read them directly', async () =>
    expectQueueToWork(await startWith('users.conf', (text) => text.replace('"$JS.API.DIRECT.GET.RG_texts_DEAD"', ''))));
});
