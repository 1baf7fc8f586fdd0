import { Worker } from 'node:worker_threads';
import { streamOver } from '../../speed/contestants/hand-batched.mjs';

export function open(size, { batch, inFlight }) {
  const file = new URL('../workers/hand-batched.mjs', import.meta.url);
  const threads = Array.from({ length: size }, () => new Worker(file));
  return {
    stream: streamOver(threads, batch, inFlight),
    close: () => Promise.all(threads.map((thread) => thread.terminate())),
  };
}
