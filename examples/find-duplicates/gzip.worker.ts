import { closeSync, createReadStream, fstatSync, openSync, readSync } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { createGzip, gzipSync } from 'node:zlib';
import { exposeSolver, type TaskContext } from 'rearguard/worker';

/** The original and compressed sizes of a file. */
export interface FileSizes {
  readonly path: string;
  readonly bytes: number;
  readonly gzippedBytes: number;
}

/** Files up to this size are read in one go, into a buffer that each worker makes once; larger ones are streamed. */
let buffer = Buffer.alloc(0);

function measure(path: string, context: TaskContext<string>): FileSizes | Promise<FileSizes> {
  const file = openSync(path, 'r');
  let streams = false;
  try {
    const { size } = fstatSync(file);
    streams = size > buffer.length;
    // The stream closes the file when it ends, however it ends.
    if (streams) return streamed(file, size, context.signal).then((sizes) => ({ path, ...sizes }));
    const content = buffer.subarray(0, readSync(file, buffer, 0, size, 0));
    return { path, bytes: content.length, gzippedBytes: gzipSync(content).length };
  } finally {
    if (!streams) closeSync(file);
  }
}

async function streamed(file: number, size: number, signal: AbortSignal): Promise<Omit<FileSizes, 'path'>> {
  // Read only up to the initial size, because a growing log file might never end.
  const content = createReadStream('', { fd: file, start: 0, end: size - 1, highWaterMark: 2 ** 18 });
  let gzippedBytes = 0;
  const count = async (pieces: AsyncIterable<Buffer>): Promise<void> => {
    for await (const piece of pieces) gzippedBytes += piece.length;
  };
  await pipeline(content, createGzip(), count, { signal });
  return { bytes: content.bytesRead, gzippedBytes };
}

export default exposeSolver(measure, {
  setup(streamAbove) {
    buffer = Buffer.allocUnsafeSlow(streamAbove as number);
  },
});
