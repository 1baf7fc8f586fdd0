import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { gzipSync } from 'node:zlib';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect, MsgHdrsImpl } from '@nats-io/transport-node';
import { saveWith, solveWith, workerPool } from 'rearguard';
import { createNatsQueue, type NatsQueue, type NatsQueueOptions, type QueueMessage } from 'rearguard/nats';
import { inlineWorker } from 'rearguard/testing';
import { bufferCount, concatAll, lastValueFrom, toArray } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runCommand, startCommand, withCommand } from '../../../support/command.js';
import { saving } from '../../../support/journaled.js';
import { runProgram } from '../../../support/launch.mjs';
import { natsServer } from '../../../support/nats/server.js';
import { ROOT, start, startWithIpc, temporaryFolder } from '../../../support/programs.js';
import { saveRows } from '../../../support/resumable-rows.js';
import { waitFor } from '../../../support/wait-for.js';
import { warnings } from '../../../support/warnings.js';

/** Headers as another language's client may send them. This one refuses to build them. */
const uncheckedHeaders = (record: object) =>
  Object.assign(new MsgHdrsImpl(), { headers: new Map(Object.entries(record).map(([name, text]) => [name, [text]])) });

const WORKER = join(ROOT, 'test/fixtures/nats/queue.worker.mjs');
const CONSUMER = new URL('../../../fixtures/nats/queue-consumer.mjs', import.meta.url);
const BATCHING_CONSUMER = new URL('../../../fixtures/nats/batching-consumer.mjs', import.meta.url);
const EMPTY = { waiting: 0, active: 0, dead: 0 };

const server = natsServer({
  config: `no_auth_user: all
authorization { users: [{ user: all, password: p }, { user: noAck, password: p, permissions { publish { deny: "$JS.ACK.>" } } }] }`,
});

function open<T>(name: string, more: Partial<NatsQueueOptions<T>> = {}): NatsQueue<T> {
  const queue = createNatsQueue<T>({ connection: server().url, name, ...more });
  onTestFinished(() => queue.close());
  return queue;
}

async function client() {
  const nc = await connect({ servers: server().url });
  onTestFinished(() => nc.close());
  return { nc, js: jetstream(nc), jsm: await jetstreamManager(nc) };
}

const solveAll = <T>(queue: NatsQueue<T>, solve = (task: T): unknown => task) =>
  lastValueFrom(
    workerPool({ ...queue.consume(inlineWorker(solve), { untilEmpty: true }), size: 2 }).pipe(saving(), toArray()),
  );

async function lettersOf<T>(queue: NatsQueue<T>) {
  const letters = [];
  for await (const letter of queue.deadLetters()) letters.push(letter);
  return letters;
}

const numbers = (length: number) => Array.from({ length }, (_, n) => n);
const sorted = (results: unknown[]) => (results as number[]).toSorted((a, b) => a - b);

describe('a queue', () => {
  it('delivers each task to one consumer, regardless of its publisher', async () => {
    const queue = open<number>('shared');
    expect(await queue.addAll(numbers(500))).toBe(500);
    await Promise.all([queue.add(500, { id: 'once' }), queue.add(500, { id: 'once' })]);
    await (await client()).js.publish('rg.shared.tasks', '501');
    expect(await queue.counts()).toEqual({ ...EMPTY, waiting: 502 });
    const results = await Promise.all([solveAll(queue), solveAll(open<number>('shared'))]);
    expect(sorted(results.flat())).toEqual(numbers(502));
    expect(await queue.counts()).toEqual(EMPTY);
  });

  it('passes each delivery to the callbacks with its subject, sequence number and headers', async () => {
    const queue = open<number>('fields');
    const subject = 'rg.fields.tasks';
    const { js } = await client();
    await queue.counts();
    await js.publish(subject, '10');
    await js.publish(subject, '20', { headers: MsgHdrsImpl.fromRecord({ Tenant: ['a'] }) });
    await js.publish(subject, '30', { headers: uncheckedHeaders({ Tenant: 'b', 'not a name': 'c' }) });
    const errors = [new Error('later')];
    const worker = inlineWorker((n: number) => (n === 10 && errors.length > 0 ? Promise.reject(errors.pop()) : n));
    const seen: Record<string, unknown> = {};
    const priority = ({ data, deliveries, subject, sequence, headers }: QueueMessage<number>): number => {
      seen[`task ${data}, delivery ${deliveries}`] = { subject, sequence, tenant: headers?.get('Tenant') };
      return 0;
    };
    await lastValueFrom(
      workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 1, retry: 1, priority }).pipe(saving()),
    );
    expect(seen).toEqual({
      'task 10, delivery 1': { subject, sequence: 1, tenant: undefined },
      'task 10, delivery 2': { subject, sequence: 1, tenant: undefined },
      'task 20, delivery 1': { subject, sequence: 2, tenant: 'a' },
      'task 30, delivery 1': { subject, sequence: 3, tenant: undefined },
    });
  });

  it('emits a failure with outcomes: true, and keeps its dead letter even if saving it fails', async () => {
    const queue = open<number>('outcomes');
    const warned = warnings();
    const worker = inlineWorker((n: number) => (n % 2 ? Promise.reject(new Error('odd')) : n));
    const job$ = () => workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 2, outcomes: true });
    await queue.addAll(numbers(40));
    const outcomes = await lastValueFrom(job$().pipe(saving(), toArray()));
    expect(sorted(outcomes.map(({ task }) => task.data))).toEqual(numbers(40));
    for (const { task, result, error } of outcomes) {
      expect(error?.name ?? result).toBe(task.data % 2 ? 'TaskError' : task.data);
    }
    expect(await queue.counts()).toEqual({ ...EMPTY, dead: 20 });
    expect(warned).toEqual([]);

    await queue.add(41);
    await expect(lastValueFrom(job$().pipe(saveWith(() => Promise.reject(new Error('full')))))).rejects.toThrow('full');
    expect(await queue.counts()).toEqual({ ...EMPTY, dead: 21 });
  });

  it('keeps failed tasks as dead letters until they are retried or removed, even the largest', async () => {
    const queue = open<string>('failing');
    const { js, nc } = await client();
    await queue.add('a');
    await js.publish('rg.failing.tasks', '{');
    const largest = 'x'.repeat((nc.info?.max_payload ?? 0) - 20);
    await js.publish('rg.failing.tasks', `"${largest}"`);
    await expect(queue.add(largest)).rejects.toThrow(RangeError);
    const largestAdded = largest.slice(4_096 - 18);
    await queue.add(largestAdded);
    await solveAll(queue, () => {
      throw new RangeError('größe\n二');
    });
    const letters = await lettersOf(queue);
    const of = (data: unknown) => letters.find((letter) => letter.data === data);
    expect(of('a')).toMatchObject({ error: { name: 'RangeError', message: 'größe\n二' }, deliveries: 1 });
    expect(of(undefined)?.error.name).toBe('SyntaxError');
    expect(of(largestAdded)?.error.name).toBe('RangeError');
    expect([of(largest)?.deliveries, of(largest)?.machine]).toEqual([0, undefined]);
    await of(largestAdded)?.remove();
    await of('a')?.retry();
    await of(largest)?.retry();
    await of(undefined)?.remove();
    await of(undefined)?.remove();
    expect(await solveAll(queue, (task) => task.length)).toEqual([1, largest.length]);
    expect(await queue.counts()).toEqual(EMPTY);
  });

  it.for(['kill', 'unsavable'])('dead-letters only the task that crashes every consumer: %s', async (poison) => {
    const connection = { servers: server().url, user: 'all', pass: 'p' };
    const options = { connection, name: 'texts', ackWait: 500, maxDeliveries: 2 };
    const queue = open<string>('texts', options);
    await queue.addAll(['a', poison, 'b', 'c']);
    const results = new Set();
    const ends = [];
    while (ends.at(-1) !== 0 && ends.length < 6) {
      const { child, ended, messages } = startWithIpc(CONSUMER, [JSON.stringify(options)]);
      const { code } = await ended;
      ends.push(child.signalCode ?? code);
      for (const result of messages) if (result !== 'unsavable') results.add(result);
    }
    expect(ends).toEqual(['SIGKILL', 'SIGKILL', 0]);
    expect(results).toEqual(new Set(['a', 'b', 'c']));
    const letters = await lettersOf(queue);
    expect(letters).toMatchObject([{ data: poison, error: { name: 'ConsumerLostError' } }]);
    await letters[0]?.remove();
    expect(await queue.counts()).toEqual(EMPTY);
  });

  it('retries through the server, after the delay', async () => {
    const queue = open<number>('retried', { ackWait: 3_600_000 });
    await queue.addAll([0, 1]);
    const worker = inlineWorker((n: number, { attempt }) => (n === 0 && attempt < 3 ? Promise.reject('later') : n));
    const deliveries$ = workerPool({
      ...queue.consume(worker, { untilEmpty: true }),
      size: 1,
      retry: { count: 2, delay: 20 },
      processResult: (_, { deliveries }) => deliveries,
    });
    expect(sorted(await lastValueFrom(deliveries$.pipe(saving(), toArray())))).toEqual([1, 3]);
    expect((await (await client()).jsm.streams.info('RG_retried_DEAD')).state.messages).toBe(0);
  });

  it('limits a fetch by bytes when large tasks follow small ones', async () => {
    const queue = open<string>('large');
    await queue.addAll([...Array(600).fill(''), ...Array(30).fill('x'.repeat(1e6))]);
    let hasStarted = false;
    const worker = inlineWorker(async (text: string, { signal }) => {
      hasStarted ||= text !== '';
      if (text) await once(signal, 'abort');
    });
    const pool$ = workerPool({ ...queue.consume(worker), size: 1 });
    pool$.subscribe({ error: () => undefined });
    await waitFor(() => expect(hasStarted).toBe(true));
    expect((await queue.counts()).waiting).toBeGreaterThanOrEqual(14);
    await pool$.terminate();
  });

  it('fails a consumer that lacks permission to acknowledge', async () => {
    const queue = open('texts', { connection: { servers: server().url, user: 'noAck', pass: 'p' } });
    await queue.add('d');
    await expect(solveAll(queue)).rejects.toThrow(/\$JS\.ACK.*permissions/);
    await (await client()).jsm.streams.delete('RG_texts_TASKS');
  });

  it('immediately requeues tasks that a pool has cancelled', async () => {
    const queue = open<number>('cancelled', { ackWait: 3_600_000 });
    await queue.addAll(numbers(10));
    const worker = inlineWorker((_: number, { signal }) => once(signal, 'abort'));
    const pool$ = workerPool({ ...queue.consume(worker), size: 3 });
    pool$.subscribe({ error: () => undefined });
    await waitFor(async () => expect(await queue.counts()).toEqual({ ...EMPTY, waiting: 7, active: 3 }));
    await pool$.terminate();
    expect(sorted(await solveAll(queue))).toEqual(numbers(10));
  });

  it('rejects the consumer of another subject, and one that allows no fetch', async () => {
    const { jsm } = await client();
    await jsm.streams.add({ name: 'JOBS', subjects: ['jobs.*'], sources: [{ name: 'OLD_JOBS' }] });
    const config = { ack_policy: 'explicit', filter_subject: 'jobs.mail' } as const;
    await jsm.consumers.add('JOBS', { ...config, durable_name: 'workers' });
    await jsm.consumers.add('JOBS', { ...config, durable_name: 'hasty', max_expires: 5e8 });
    const mail = { stream: 'JOBS', subject: 'jobs.mail' };
    await open('mail', mail).add('a mail');
    await expect(solveAll(open('images', { ...mail, subject: 'jobs.images' }))).rejects.toThrow('only jobs.mail');
    await expect(solveAll(open('mail', { ...mail, consumer: 'hasty' }))).rejects.toThrow('max_expires');
  });

  it('retries a dead letter with its own subject, and only in its own stream', async () => {
    const { js, jsm } = await client();
    await jsm.streams.add({ name: 'USERS', subjects: ['users.*'] });
    await jsm.consumers.add('USERS', { durable_name: 'workers', ack_policy: 'explicit' });
    await js.publish('users.create', '7');
    const queue = open('users', { stream: 'USERS', subject: 'users.delete' });
    await solveAll(queue, () => Promise.reject(new Error('later')));
    const [[own], [astray]] = [await lettersOf(queue), await lettersOf(open('users'))];
    await own?.retry();
    expect((await jsm.streams.getMessage('USERS', { seq: 2 }))?.subject).toBe('users.create');
    await expect(astray?.retry()).rejects.toThrow('stores users.create');
  });

  it('consumes and retries in a stream that transforms subjects', async () => {
    const { jsm } = await client();
    await jsm.streams.add({ name: 'MAPPED', subjects: ['in'], subject_transform: { src: 'in', dest: 'out' } });
    await jsm.consumers.add('MAPPED', { durable_name: 'workers', ack_policy: 'explicit', filter_subject: 'out' });
    const queue = open('mapped', { stream: 'MAPPED', subject: 'in' });
    await queue.add(1);
    await solveAll(queue, () => Promise.reject(new Error('later')));
    await (await lettersOf(queue))[0]?.retry();
    expect(await solveAll(queue)).toEqual([1]);
  });

  it('rejects tasks that a subject transform would hide or reroute', async () => {
    const { js, jsm } = await client();
    await jsm.streams.add({ name: 'MOVED', subjects: ['old.>'], subject_transform: { src: 'old.>', dest: 'new.>' } });
    const queue = open('moved', { stream: 'MOVED', subject: 'old.delete' });
    await js.publish('old.create', '7');
    await expect(solveAll(queue)).rejects.toThrow('changes the subject old.delete');
    await jsm.consumers.add('MOVED', { durable_name: 'workers', ack_policy: 'explicit' });
    await solveAll(queue, () => Promise.reject(new Error('later')));
    await expect((await lettersOf(queue))[0]?.retry()).rejects.toThrow('stores new.create');
  });

  it('uses an existing stream and consumer, unless that would strand messages', async () => {
    const { nc, js, jsm } = await client();
    await jsm.streams.add({ name: 'ORDERS', subjects: ['orders.*'] });
    await jsm.consumers.add('ORDERS', { durable_name: 'mine', ack_policy: 'explicit', max_batch: 1 });
    await jsm.consumers.add('ORDERS', { durable_name: 'capped', ack_policy: 'explicit', max_deliver: 3 });
    for (const n of numbers(3)) await js.publish(`orders.${n}`, `${n}`);
    const own = (consumer: string) => open<number>('orders', { connection: nc, stream: 'ORDERS', consumer });
    await expect(solveAll(own('capped'))).rejects.toThrow(/must have no max_deliver/);
    const queue = own('mine');
    expect(sorted(await solveAll(queue))).toEqual(numbers(3));
    await queue.close();
    expect(nc.isClosed()).toBe(false);
  });

  it('is filled, consumed and read from a shell', async () => {
    const nats = ['--nats', server().url];
    const queue = (verb: string, input = '', ...more: string[]) =>
      runCommand(['queue', verb, 'shell', ...nats, ...more], input);
    const run = (...args: string[]) => runCommand(['run', ...nats, '--queue', 'shell', '--until-empty', ...args]);
    expect(await queue('add', '12345678901234567890\n"throw"\n')).toMatchObject({ code: 0, stdout: '2 added\n' });
    expect(await run(WORKER, '--size', '1')).toMatchObject({ code: 3, stdout: '12345678901234567890\n' });
    expect(JSON.parse((await queue('dead')).stdout)).toMatchObject({ task: 'throw', error: { name: 'RangeError' } });
    expect((await queue('retry')).stdout).toBe('1 added again\n');
    await queue('add', 'two words\n', '--lines');
    expect(await run(WORKER, '--lines', '--ordered')).toMatchObject({ code: 0, stdout: '"throw"\ntwo words\n' });
    expect(JSON.parse((await queue('status')).stdout)).toEqual(EMPTY);
  });

  it('is filled from files of each format, whose rows have a --priority in a consumer', async () => {
    const folder = temporaryFolder();
    writeFileSync(join(folder, 'a.csv.gz'), gzipSync('title\nid;n\n007;a\nshort\n'));
    writeFileSync(join(folder, 'b.json'), 'title\n[{"id":2}]');
    const nats = ['--nats', server().url];
    const add = (input: string, ...args: string[]) =>
      runCommand(['queue', 'add', 'rows', ...nats, ...args], input, folder);
    expect(await add('', 'a.csv.gz', 'b.json', '--skip-lines', '1')).toMatchObject({
      code: 1,
      stdout: '2 added\n',
      stderr: 'rearguard queue: a.csv.gz:4: the header has 2 fields, but the row has 1\n',
    });
    const addUnnamed = (...args: string[]) => add('id\t\n1\tb', '--format', 'tsv', ...args);
    expect(await addUnnamed()).toMatchObject({ code: 2, stderr: expect.stringContaining('--unnamed-columns') });
    expect(await addUnnamed('--unnamed-columns')).toMatchObject({ code: 0, stdout: '1 added\n' });
    const flags = '--queue rows --until-empty --priority id --size 1'.split(' ');
    const { code, stdout } = await runCommand(['run', WORKER, ...nats, ...flags]);
    expect([code, ...stdout.trim().split('\n').sort()]).toEqual([
      0,
      '{"id":"007","n":"a"}',
      '{"id":"1","":"b"}',
      '{"id":2}',
    ]);
  });

  it.for([1, 50_000])('records where and why the largest task failed, with a message of %i parts', async (count) => {
    const queue = open<string>(`why${count}`);
    await queue.add('x'.repeat(2 ** 20 - 4_098));
    await solveAll(queue, function loadInvoice() {
      const root = Object.assign(new Error('refused'), { code: 'ECONNREFUSED' });
      root.cause = new TypeError('二\u001b\n'.repeat(count), { cause: new AggregateError([root]) });
      throw Object.assign(root.cause as Error, { code: 7 });
    });
    const [letter] = await lettersOf(queue);
    const error = {
      code: 7,
      stack: expect.stringContaining('loadInvoice'),
      cause: { errors: [{ message: 'refused' }] },
    };
    expect({ ...letter, data: 0, bytes: 0 }).toMatchObject({
      id: '1',
      time: expect.any(Date),
      machine: hostname(),
      error,
    });
    expect(inspect(letter)).toContain('ECONNREFUSED');
  });

  it('prints a dead letter without half a character, which jq rejects', async () => {
    const queue = open<number>('cut');
    await queue.add(1);
    await solveAll(queue, () => Promise.reject(`${'x'.repeat(999)}😀`));
    const { stdout } = await runCommand(['queue', 'dead', 'cut', '--nats', server().url]);
    expect(stdout).toMatch(/"message":"x{999}\ufffd"/);
  });

  it('retries and discards dead letters by id, including those with only a name and a message', async () => {
    const queue = open<number>('ids');
    await queue.counts();
    const { js } = await client();
    const failure = { error: { name: 'TypeError', message: 'fetch failed' }, deliveries: 1 };
    const headers = MsgHdrsImpl.fromRecord({ 'Rearguard-Failure': [JSON.stringify(failure)] });
    for (const task of ['10', '20', '30']) await js.publish('rg.ids.dead', task, { headers });
    const command = (verb: string, ...ids: string[]) =>
      runCommand(['queue', verb, 'ids', ...ids, '--nats', server().url]);
    expect(await command('discard', '1', '9')).toMatchObject({ code: 2, stderr: expect.stringContaining('got "9"') });
    expect((await command('retry', '2', '2')).stdout).toBe('1 added again\n');
    expect((await command('discard', '3')).stdout).toBe('1 deleted\n');
    expect(JSON.parse((await command('dead')).stdout)).toEqual({
      task: 10,
      id: '1',
      time: expect.any(String),
      ...failure,
    });
    expect(await solveAll(queue)).toEqual([20]);
  });

  /** Creates a queue with three dead letters. */
  async function withLetters(name: string): Promise<void> {
    const queue = open<number>(name);
    for (const task of [1, 2, 3]) await queue.add(task);
    await solveAll(queue, () => Promise.reject(new Error('x'.repeat(600))));
  }

  it('discards all dead letters only with --all, and without ids', async () => {
    await withLetters('all');
    const command = (verb: string, ...rest: string[]) =>
      runCommand(['queue', verb, 'all', ...rest, '--nats', server().url]);
    const refusal = (text: string) => ({ code: 2, stdout: '', stderr: expect.stringContaining(text) });
    expect(await command('discard')).toEqual(refusal('discard needs either IDs or --all: got neither'));
    expect(await command('discard', '1', '--all')).toEqual(refusal('discard needs either IDs or --all: got both'));
    expect(await command('retry', '--all')).toEqual(refusal('--all applies only to discard: got retry'));
    expect(await command('discard', '--all')).toEqual({ code: 0, stdout: '3 deleted\n', stderr: '' });
  });

  it('fails to print dead letters to a full disk, and ends quietly if their reader has gone', async () => {
    await withLetters('printed');
    const dead = `rearguard queue dead printed --nats ${server().url}`;
    // The disk fills up during the last write, after which no further write would reveal it.
    const script = `${dead} > all; head -c $((8193 - $(wc -c < all))) /dev/zero > cut
      (ulimit -f 8; ${dead} >> cut; echo $?)
      mkfifo go; { read -r < go; ${dead}; echo $? > code; } | { exec <&-; echo > go; }; cat code`;
    const { stdout, stderr } = await runProgram('bash', ['-c', script], { cwd: temporaryFolder(), env: withCommand() });
    expect(stdout).toBe('1\n141\n');
    expect(stderr).toMatch(/^rearguard queue: .*EFBIG.*\n$/);
  });

  it('is not said to have undone tasks when a command is stopped after a retry', async () => {
    await open<string>('summary').add('a');
    const worker = join(temporaryFolder(), 'worker.mjs');
    writeFileSync(
      worker,
      `let calls = 0; export default (task) => { if (++calls === 1) throw new Error('once'); return task; };`,
    );
    const running = startCommand([
      'run',
      worker,
      '--nats',
      server().url,
      '--queue',
      'summary',
      '--size',
      '1',
      '--retry',
      '1',
    ]);
    await running.until('stdout', /"a"/);
    expect((await running.kill('SIGTERM')).stderr).toMatch(/^rearguard run: 1 done, 0 failed\n$/m);
  });

  it('gets all unfinished tasks back at once when --max-failures-in-a-row stops a command', async () => {
    // A task that the command still held would not come again during this test.
    const queue = open<number>('outage', { ackWait: 3_600_000 });
    await queue.addAll(numbers(200));
    const worker = join(temporaryFolder(), 'worker.mjs');
    writeFileSync(worker, `export default () => { throw new Error('unavailable'); };`);
    const flags = ['--nats', server().url, '--queue', 'outage', '--size', '1', '--max-failures-in-a-row', '5'];
    const { code, stderr } = await runCommand(['run', worker, ...flags]);
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining('5 tasks in a row have failed') });
    const failed = (await lettersOf(queue)).map(({ data }) => data);
    expect(sorted([...failed, ...(await solveAll(queue))])).toEqual(numbers(200));
    expect(await queue.counts()).toEqual({ ...EMPTY, dead: 4 });
  });

  it('keeps its failed and invalid tasks out of the log of a command', async () => {
    await open<string>('private', { codec: { encode: String, decode: String } }).addAll(['"hunter2"', 'hunter2']);
    const worker = join(temporaryFolder(), 'worker.mjs');
    writeFileSync(worker, `export default () => { throw new Error('declined'); };`);
    const flags = ['--nats', server().url, '--queue', 'private', '--until-empty', '--size', '1'];
    const { stderr } = await runCommand(['run', worker, ...flags]);
    expect(stderr).toContain('rearguard run: a task: Error: declined');
    expect(stderr).toMatch(/rearguard run: a task: .*Unexpected token in JSON/);
    expect(stderr).not.toContain('hunter2');
  });

  it('is consumed by a command with --worker-data', async () => {
    await open<string>('lookup').add('a');
    const data = join(temporaryFolder(), 'data.json');
    writeFileSync(data, '{"a":"found"}');
    const worker = join(ROOT, 'test/fixtures/cli/lookup.worker.mjs');
    const args = ['run', worker, '--nats', server().url, '--queue', 'lookup', '--until-empty', '--worker-data', data];
    expect(await runCommand(args)).toMatchObject({ code: 0, stdout: '"found"\n' });
  });

  it('names the lines that are too large, and adds the others', async () => {
    await (await client()).jsm.streams.add({ name: 'RG_long_TASKS', subjects: ['rg.long.tasks'], max_msg_size: 500 });
    const input = ['a', 'x'.repeat(2e6), 'b', 'x'.repeat(1_000), 'c'].join('\n');
    const { code, stdout, stderr } = await runCommand(
      ['queue', 'add', 'long', '--lines', '--nats', server().url],
      input,
    );
    expect([code, stdout]).toEqual([1, '3 added\n']);
    expect(stderr).toMatch(/stdin:2: a task has 2000000 bytes.*\n.*stdin:4: a task has 1000 bytes/);
  });

  it('is not stopped by headers that the client cannot read, or that leave no room for an error', async () => {
    const queue = open<number>('headers');
    await queue.counts();
    const { js } = await client();
    const all = [{ 'Request Id': '7' }, { größe: '7' }, { a: 'b\nc' }, { a: 'x'.repeat(65_500) }];
    const headersOf = (n: number) => ({ headers: uncheckedHeaders(all[n] as object) });
    for (const n of all.keys()) await js.publish('rg.headers.tasks', `${n}`, headersOf(n));
    await js.publish('rg.headers.tasks', '5');
    const seen: unknown[] = [];
    const worker = inlineWorker((n: number) => (n === 5 ? n : Promise.reject(new Error('later'))));
    const key = ({ data, headers }: QueueMessage<number>) => seen.push([data, headers?.keys()]);
    await lastValueFrom(workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 2, key }).pipe(saving()));
    expect(seen).toEqual([0, 1, 2, 3, 5].map((n) => [n, n === 3 ? ['a'] : undefined]));
    expect(await lettersOf(queue)).toMatchObject(all.map(() => ({ error: { message: 'later' } })));
    await js.publish('rg.headers.dead', '4', headersOf(0));
    for (const letter of await lettersOf(queue)) await letter.retry();
    expect(sorted(await solveAll(queue))).toEqual(numbers(5));
  });

  it('fetches a message above the max_bytes of its consumer', async () => {
    const { jsm } = await client();
    const queue = open<string>('oversized');
    await queue.addAll(['x'.repeat(5_000), 'y']);
    await jsm.consumers.update('RG_oversized_TASKS', 'workers', { max_bytes: 1_000 });
    expect(sorted(await solveAll(queue, (text) => text.length))).toEqual([1, 5_000]);
  });

  it('continues while there is no room for dead letters', async () => {
    const { jsm } = await client();
    const config = { subjects: ['rg.full.dead', 'rg.full.trial.*'], discard: 'new' as const };
    await jsm.streams.add({ ...config, name: 'RG_full_DEAD', max_msgs: 1 });
    const queue = open<number>('full');
    await queue.addAll(numbers(40));
    const results = solveAll(queue, (n) => (n % 2 ? n : Promise.reject(new Error('even'))));
    await waitFor(async () => expect(await queue.counts()).toEqual({ waiting: 0, active: 19, dead: 1 }));
    await jsm.streams.update('RG_full_DEAD', { max_msgs: -1 });
    expect([(await results).length, await queue.counts()]).toEqual([20, { ...EMPTY, dead: 20 }]);
  });

  it('runs the programs in the guide', async () => {
    const [folder, env] = [
      join(ROOT, 'examples/nats/queue'),
      withCommand({ PATH: process.env.PATH, NATS_URL: server().url }),
    ];
    const run = (file: string) => start('node', [file], folder, env).ended;
    await run('add.ts');
    for (const { code, stdout } of await Promise.all([run('consume.ts'), run('shards.ts')]))
      expect([code, stdout.trim().split('\n').sort()]).toEqual([0, ['now three words: 3', 'one: 1', 'two words: 2']]);
    const script = join(ROOT, 'examples/nats/queue/shell.sh');
    expect(await start('sh', [script], folder, env).ended).toMatchObject({ code: 0, stdout: '1 added\n2\n' });
  });

  it('loses no task when SIGTERM stops a consumer that saves its results in batches', async () => {
    const queue = open<number>('signalled');
    await queue.addAll(numbers(10));
    const args = [JSON.stringify({ connection: server().url, name: 'signalled' })];
    const consumer = startWithIpc(BATCHING_CONSUMER, args);
    // One batch is being saved, and the next is incomplete.
    await consumer.message<{ solved?: number }>(({ solved }) => solved === 9);
    await queue.addAll(numbers(2_000).slice(10));
    const { code, stdout, stderr } = await consumer.kill('SIGTERM');
    expect({ code, signal: consumer.child.signalCode }, stdout + stderr).toEqual({ code: 143, signal: null });

    const messages = consumer.messages as { solved?: number; saved?: number[] }[];
    const saved = messages.flatMap((message) => message.saved ?? []);
    expect(saved).toEqual(messages.flatMap((message) => message.solved ?? []));
    const rest = await solveAll(queue);
    expect(rest).not.toEqual([]);
    expect(sorted([...saved, ...rest])).toEqual(numbers(2_000));
    expect(await queue.counts()).toEqual(EMPTY);
  });

  it('loses no row when a save fails in a consumer that splits and batches its results', async () => {
    const queue = open<number>('split');
    await queue.addAll(numbers(12));
    const worker = inlineWorker((task: number) => numbers(5).map((row) => 5 * task + row));
    const batches = () =>
      workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 1 }).pipe(concatAll(), bufferCount(7));
    const first = await saveRows(batches(), { badRow: 23 });
    expect(first).not.toContain(23);
    const second = await saveRows(batches());
    expect(sorted([...new Set([...first, ...second])])).toEqual(numbers(60));
    // The last acknowledgement is sent when the last save has ended, and the pipeline does not wait for it.
    await waitFor(async () => expect(await queue.counts()).toEqual(EMPTY));
  });

  it('keeps the tasks of dead letters after the pool, and brings them back with queue retry', async () => {
    const queue = open<number>('later');
    await queue.addAll(numbers(12));
    const failFor = (bad: number) => (n: number) => (n === bad ? Promise.reject(new Error(`no room for ${n}`)) : n);
    const worker = inlineWorker((n: number) => n);
    const saved$ = workerPool({ ...queue.consume(worker, { untilEmpty: true, onRejected() {} }), size: 1 }).pipe(
      solveWith(inlineWorker(failFor(3)), { size: 1, deadLetters() {} }),
      saveWith(failFor(7), { deadLetters() {} }),
    );
    expect(await lastValueFrom(saved$.pipe(toArray()))).toHaveLength(10);
    expect(await lettersOf(queue)).toMatchObject(
      [3, 7].map((data) => ({ data, deliveries: 1, error: { message: `no room for ${data}` } })),
    );
    await runCommand(['queue', 'retry', 'later', '--nats', server().url]);
    expect([sorted(await solveAll(queue)), await queue.counts()]).toEqual([[3, 7], EMPTY]);
  });

  it('continues adding and solving after its server was killed', async () => {
    const queue = open<number>('restart', { ackWait: 1_000 });
    const seen = new Set<number>();
    const pool$ = workerPool({ ...queue.consume(inlineWorker((n: number) => n)), size: 2 });
    pool$.pipe(saving()).subscribe({ next: (n) => seen.add(n), error: () => undefined });
    await queue.addAll(numbers(100));
    await server().kill();
    const added = queue.addAll(numbers(200).slice(100));
    await server().start();
    await added;
    await waitFor(() => expect(sorted([...seen])).toEqual(numbers(200)));
    await waitFor(async () => expect(await queue.counts()).toEqual(EMPTY));
    await pool$.terminate();
  });
});
