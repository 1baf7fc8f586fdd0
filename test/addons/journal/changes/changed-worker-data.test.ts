// A job without a name stores a hash of its `workerData`, and does not resume with other data.
import { createSecretKey, generateKeyPairSync, subtle } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { JournalError } from 'rearguard/journal';
import { expect, it } from 'vitest';
import { JournalWriter } from '../../../../src/addons/journal/storage/writer.js';
import { type JobOptions, job, sql } from '../../../support/journaled.js';
import { Secret, secretSerializer } from '../../../support/private-fields.js';

declare const WebAssembly: { Module: new (bytes: Uint8Array) => object };

const REFUSED = {
  ran: [],
  results: [],
  error: { name: 'JournalError', message: expect.stringContaining('the option workerData has changed') },
};
const RESUMED = { ran: ['b'], results: ['b!'], error: undefined };

/** Returns a job whose task `a` has finished with this `workerData`, and whose task `b` remains. */
async function begun(workerData: unknown, options?: JobOptions) {
  const begunJob = job({ id: String, scheduler: ['a', 'b'], ...options });
  expect(await begunJob.run({ scheduler: ['a'], workerData })).toMatchObject({ results: ['a!'], error: undefined });
  return begunJob;
}

const hashIn = (path: string): unknown => sql(path, "SELECT value ->> 'dataHash' FROM meta WHERE key = 'job'")[0]?.[0];

function withCycle(fields: object): object {
  const data = { ...fields, children: [] as object[] };
  data.children.push({ parent: data });
  return data;
}

const shared = (value: number): Int32Array => new Int32Array(new SharedArrayBuffer(4)).fill(value);
const keyOf = (secret: string) => createSecretKey(Buffer.from(secret));
const newPair = () => generateKeyPairSync('ed25519');
const mapOf = (fields: object) => new Map(Object.entries(fields));
const [table, reduced] = [{ vat: 19 }, { vat: 7 }];

it('names the remedies, and shows the data neither in the error nor in the file', async () => {
  const { run, path } = await begun({ token: 'old-password' });
  const { error } = await run({ workerData: { token: 'new-password' } });
  expect(error).toBeInstanceOf(JournalError);
  expect(String(error)).toMatch(/workerData has changed.*delete the journal.*force: true.*the option job/);
  expect(JSON.stringify(error, Object.getOwnPropertyNames(error))).not.toMatch(/password|token/);
  expect(readFileSync(path, 'latin1')).not.toMatch(/password|token/);
});

it('leaves the file as it is when it refuses, so that the old data still resumes', async () => {
  const { run, path } = await begun({ width: 200 });
  const before = readFileSync(path);
  expect(await run({ workerData: { width: 400 }, journal: { replay: 'results' } })).toMatchObject(REFUSED);
  expect(readFileSync(path).equals(before)).toBe(true);
  expect(await run({ workerData: { width: 200 } })).toMatchObject(RESUMED);
});

it.each<[string, unknown, unknown]>([
  ['is added', undefined, { width: 200 }],
  ['is removed', { width: 200 }, undefined],
  ['has another field', { width: 200 }, { width: 200, height: 100 }],
  ['has a text in place of a number', { width: 200 }, { width: '200' }],
  ['has an array in another order', [1, 2], [2, 1]],
  ['has another date', { since: new Date(0) }, { since: new Date(1) }],
  ['has another pattern', { match: /a/ }, { match: /a/i }],
  ['has another value in a map', mapOf({ vat: 19 }), mapOf({ vat: 7 })],
  ['has another member in a set', new Set(['a']), new Set(['b'])],
  ['has another value beside a cycle', withCycle({ width: 200 }), withCycle({ width: 400 })],
  ['has another value beside shared memory', [shared(0), 200], [shared(0), 400]],
  ['refers to another of its objects', [table, reduced, table], [table, reduced, reduced]],
  ['has another byte in a view', Uint8Array.of(1, 2), Uint8Array.of(1, 3)],
  ['has another byte in a buffer', Uint8Array.of(1, 2).buffer, Uint8Array.of(1, 3).buffer],
  ['has another value in a view of shared memory', { table: shared(0) }, { table: shared(7) }],
  ['has another value in shared memory', { table: shared(0).buffer }, { table: shared(7).buffer }],
  ['has another secret key', { key: keyOf('old') }, { key: keyOf('new') }],
  ['has another private key', newPair().privateKey, newPair().privateKey],
  ['has another public key', newPair().publicKey, newPair().publicKey],
])('refuses workerData that %s', async (_, before, after) => {
  const { run } = await begun(before);
  expect(await run({ workerData: after })).toMatchObject(REFUSED);
});

it.each<[string, unknown, unknown]>([
  ['the order of its keys', { a: 1, b: [{ c: 2, d: 3 }] }, { b: [{ d: 3, c: 2 }], a: 1 }],
  ['the order of a map', mapOf({ a: 1, b: 2 }), mapOf({ b: 2, a: 1 })],
  ['the order of a set', new Set([1, 2]), new Set([2, 1])],
  ['the order of two keys with one object', { a: table, b: table }, { b: table, a: table }],
  ['the order of the keys around a cycle', withCycle({ a: 1, b: 2 }), withCycle({ b: 2, a: 1 })],
  ['the address of shared memory', { table: shared(7) }, { table: shared(7) }],
  ['the object of a key', { key: keyOf('same') }, { key: keyOf('same') }],
  ['the bytes outside a view', Uint8Array.of(1, 2).subarray(1), Uint8Array.of(9, 2).subarray(1)],
])('resumes if workerData differs only in %s', async (_, before, after) => {
  const { run } = await begun(before);
  expect(await run({ workerData: after })).toMatchObject(RESUMED);
});

it('refuses workerData that differs only in a private field, which the serializer sees', async () => {
  const { run } = await begun(new Secret('old'), { serializer: secretSerializer });
  expect(await run({ workerData: new Secret('new') })).toMatchObject(REFUSED);
  expect(await run({ workerData: new Secret('old') })).toMatchObject(RESUMED);
});

it('refuses workerData that has another CryptoKey', async () => {
  const newKey = () => subtle.generateKey({ name: 'HMAC', hash: 'SHA-256' }, /* extractable */ false, ['sign']);
  const { run } = await begun(await newKey());
  expect(await run({ workerData: await newKey() })).toMatchObject(REFUSED);
});

it.each<[string, unknown]>([
  ['a Blob', new Blob(['x'])],
  ['a WebAssembly.Module', new WebAssembly.Module(Uint8Array.of(0, 97, 115, 109, 1, 0, 0, 0))],
])('needs a job name if workerData has %s, which cannot be hashed', async (_, value) => {
  const { run } = job({ id: String, scheduler: ['b'], workerData: { value } });
  const error = { name: 'JournalError', message: expect.stringContaining('Name the job') };
  expect(await run()).toMatchObject({ ran: [], error });
  expect(await run({ journal: { job: 'export' } })).toMatchObject(RESUMED);
});

it('resumes a journal whose hash leaves out shared memory and Blobs, as earlier releases wrote it', async () => {
  const { run, path } = await begun({ counter: shared(0), file: {} });
  const writer = new JournalWriter(path, path, 'always', () => {});
  writer.startRun({ ...writer.meta('job'), contentHash: undefined }, writer.meta('runs'));
  writer.close();
  expect(await run({ workerData: { counter: shared(7), file: new Blob(['x']) } })).toMatchObject(RESUMED);
});

it('refuses other workerData by position, and with skipChangedTasks', async () => {
  const { run } = job({ scheduler: (from: number) => ['a'].slice(from), journal: { skipChangedTasks: true } });
  await run({ workerData: 1 });
  expect(await run({ workerData: 2 })).toMatchObject(REFUSED);
});

it('resumes a named job with any workerData, and stores no hash', async () => {
  const { run, path } = await begun({ token: 'old' }, { journal: { job: 'export' } });
  expect(await run({ workerData: { token: 'new' } })).toMatchObject(RESUMED);
  expect(hashIn(path)).toBe('unknown');
});

it('accepts other workerData with force, and expects that data from then on', async () => {
  const { run } = await begun(1);
  expect(await run({ workerData: 2, journal: { force: true } })).toMatchObject(RESUMED);
  expect(await run({ workerData: 2 })).toMatchObject({ ran: [], error: undefined });
  expect(await run({ workerData: 1 })).toMatchObject(REFUSED);
});

it('accepts other workerData as long as the journal has no outcome', async () => {
  const { run } = job({ id: String });
  await run({ workerData: 1 });
  expect(await run({ workerData: 2, scheduler: ['b'] })).toMatchObject(RESUMED);
});

it('resumes a journal without a hash, as earlier releases wrote it, and adds one', async () => {
  const { run, path } = await begun(1);
  const writer = new JournalWriter(path, path, 'always', () => {});
  writer.startRun({ ...writer.meta('job'), dataHash: undefined }, writer.meta('runs'));
  writer.close();
  expect(hashIn(path)).toBeNull();
  expect(await run({ workerData: 2 })).toMatchObject(RESUMED);
  expect(await run({ workerData: 3 })).toMatchObject(REFUSED);
});

// If this fails, every stored journal with `workerData` is refused. Do not update the hashes.
it('stores the same hash for the same data in every release', async () => {
  const data = withCycle({
    plain: ['text', 1.5, 2n, true, null, undefined],
    since: new Date(0),
    match: /a+/g,
    rates: mapOf({ b: 2, a: 1 }),
    tags: new Set(['y', 'x']),
    bytes: Uint8Array.of(1, 2, 3),
    counter: shared(1),
  });
  expect([hashIn((await begun(data)).path), hashIn((await begun(undefined)).path)]).toEqual([
    '5ffd00a292cf027f',
    'none',
  ]);
});
