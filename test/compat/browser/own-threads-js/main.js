// A page that uses threads.js itself, beside a pool, with a serializer that converts every value.
import { createPool } from 'rearguard';
import { registerSerializer, spawn, Thread } from 'threads';
import { asText } from './as-text.js';

registerSerializer(asText);

async function useBoth() {
  const own = await spawn(new Worker(new URL('./own.worker.js', import.meta.url), { type: 'module' }));
  const pool = createPool(() => new Worker(new URL('./pool.worker.js', import.meta.url), { type: 'module' }));
  const seen = await Promise.all([own.double(new Date(2)), pool.run(new Date(3))]);
  await Promise.all([Thread.terminate(own), pool.close()]);
  return seen;
}

globalThis.seen = useBoth();
