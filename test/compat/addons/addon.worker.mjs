import { randomBytes } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { exposeSolver } from '../../../dist/node/worker.js';

const temporaryFolder = () => mkdtempSync(join(tmpdir(), 'addon-'));

/** A call for each add-on that takes seconds, so that it is still running when its worker is stopped after 500 ms. */
const CALLS = {
  bcrypt: async () => {
    const { default: bcrypt } = await import('bcrypt');
    return () => bcrypt.hash('text', 16);
  },
  sharp: async () => {
    const { default: sharp } = await import('sharp');
    const image = { create: { width: 8000, height: 8000, channels: 3, background: 'red' } };
    return () => sharp(image).blur(20).png().toBuffer();
  },
  snappy: async () => {
    const { compress } = await import('snappy');
    // Random text of eight letters has many short matches. Snappy takes ten times as long for it as for zeros.
    const letters = randomBytes(1_000_000).map((byte) => 97 + (byte % 8));
    const text = Buffer.alloc(600_000_000, letters);
    return () => compress(text);
  },
  '@duckdb/node-api': async () => {
    const { DuckDBInstance } = await import('@duckdb/node-api');
    const connection = await (await DuckDBInstance.create(':memory:')).connect();
    return () => connection.run('select sum(a.range * b.range) from range(20000) a, range(20000) b');
  },
  '@napi-rs/canvas': async () => {
    const { createCanvas } = await import('@napi-rs/canvas');
    const canvas = createCanvas(8000, 8000);
    const context = canvas.getContext('2d');
    for (let at = 0; at < 8000; at += 20) {
      context.fillStyle = `rgb(${at % 255}, ${(at * 7) % 255}, 9)`;
      context.fillRect(at, (at * 17) % 8000, 300, 2000);
    }
    // This draws. Otherwise `encode` would, and could be forcibly terminated before its work in the background begins.
    context.getImageData(0, 0, 1, 1);
    return () => canvas.encode('png');
  },
  'classic-level': async () => {
    const { ClassicLevel } = await import('classic-level');
    const database = new ClassicLevel(temporaryFolder());
    await database.open();
    // Sorting many keys is slow on any disk.
    const batch = database.batch();
    for (let count = 0; count < 1_500_000; count++) batch.put(`${Math.random()}`, '');
    return () => batch.write();
  },
  koffi: async () => {
    const { default: koffi } = await import('koffi');
    const usleep = koffi.load('libc.so.6').func('int usleep(uint us)');
    return () => new Promise((resolve) => usleep.async(5_000_000, resolve));
  },
  lmdb: async () => {
    const { open } = await import('lmdb');
    const database = open({ path: temporaryFolder() });
    const value = Buffer.alloc(200_000);
    return () => Promise.all(Array.from({ length: 2_000 }, (_, key) => database.put(key, value)));
  },
  'sodium-native': async () => {
    const { default: sodium } = await import('sodium-native');
    const [hash, salt] = [Buffer.alloc(32), Buffer.alloc(sodium.crypto_pwhash_SALTBYTES)];
    const { crypto_pwhash_MEMLIMIT_MODERATE: memory, crypto_pwhash_ALG_DEFAULT: algorithm } = sodium;
    return () =>
      new Promise((resolve) =>
        sodium.crypto_pwhash_async(hash, Buffer.from('text'), salt, 12, memory, algorithm, resolve),
      );
  },
  zeromq: async () => {
    const { Reply } = await import('zeromq');
    const socket = new Reply();
    await socket.bind('tcp://127.0.0.1:*');
    return () => socket.receive();
  },
};

/** Reads a file and hashes it, for ever. A thread that is terminated does not count its exit in `exited`. */
async function hashForEver(exited) {
  process.on('exit', () => Atomics.add(exited, 0, 1));
  const { default: bcrypt } = await import('bcrypt');
  for (;;) await bcrypt.hash(await readFile(import.meta.filename), 10);
}

let begin;

/** Loads an add-on once, and optionally calls it and awaits the result. Returns immediately if no add-on is given. */
export default exposeSolver(async ({ addon, action, exited }) => {
  if (!addon) return 'answers';
  begin ??= await CALLS[addon]();
  if (action === 'loop') await hashForEver(exited);
  else if (action === 'call and wait') await begin();
  else if (action === 'call') begin().catch(() => undefined);
  return 'done';
});
