// Compresses the file of `--output`.
//
// Files are written synchronously, which Node's gzip stream cannot do. And `gzipSync` for each block would make a file
// of many members, of which some readers silently unpack only the first. So the blocks are joined to a single member,
// as RFC 1952 describes it: a header, deflated data, and a trailer with the checksum and the length.

import { Buffer } from 'node:buffer';
import { constants, crc32, deflateRawSync } from 'node:zlib';
import { type IncrementalFile, toBytes } from './appended-file.js';

/** The magic number, the method deflate, no flags, no time, and an unknown operating system. */
const HEADER = Uint8Array.of(0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff);
/** Each block is compressed by itself, so small chunks are collected first. */
const BLOCK_BYTES = 256 * 1024;

/** Writes gzip to a file that is of no use before `finish`. */
export function gzipped(file: IncrementalFile): IncrementalFile {
  const chunks: Uint8Array[] = [];
  let length = 0;
  let deflatedLength = 0;
  let checksum = 0;
  const writeBlock = (finishFlush: number): void => {
    if (deflatedLength === 0) file.write(HEADER);
    const block = Buffer.concat(chunks.splice(0));
    deflatedLength = length;
    checksum = crc32(block, checksum);
    file.write(deflateRawSync(block, { finishFlush }));
  };
  return {
    write(chunk) {
      const bytes = toBytes(chunk);
      chunks.push(bytes);
      length += bytes.length;
      if (length - deflatedLength >= BLOCK_BYTES) writeBlock(constants.Z_SYNC_FLUSH);
    },
    finish() {
      writeBlock(constants.Z_FINISH);
      const trailer = Buffer.alloc(8);
      trailer.writeUInt32LE(checksum);
      trailer.writeUInt32LE(length % 2 ** 32, 4);
      file.write(trailer);
      return file.finish?.();
    },
    close: () => file.close(),
  };
}
