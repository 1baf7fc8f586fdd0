import { brotliCompressSync } from 'node:zlib';
import { exposeSolver } from 'rearguard/worker';

// A task carries the content of its file, because other machines cannot read the caller's disk.
export default exposeSolver((content: Uint8Array) => ({
  consumer: process.env.CONSUMER_NAME ?? 'unnamed consumer',
  bytes: content.length,
  compressedBytes: brotliCompressSync(content).length,
}));
