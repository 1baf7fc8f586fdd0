// Reads a file without harm to a database. Outside Windows, closing any descriptor of a file drops all locks that the
// process has on it, and another client could then corrupt it. So if the process has the file open, in whichever thread,
// it is read through that descriptor, which stays open and keeps its position.

import fs, { type BigIntStats } from 'node:fs';
import { MIB } from '../../../utils/arithmetic.js';
import { tryOr } from '../../../utils/try-or.js';

// In a worker, these are taken before they are wrapped.
const { closeSync, fstatSync, openSync, readdirSync, readSync } = fs;

/**
 * Listing the descriptors takes several times as long as hashing a small file, so a list serves for this long. A file
 * that consists of whole pages, as a database does, always gets a new one.
 */
const LIST_AGE_MS = 50;
const SMALLEST_PAGE = 512n;
/** If Node's permission model forbids the listing, the first descriptors are tried one by one. */
const PROBED_DESCRIPTORS = 1024;
/** The owner of a descriptor may close it at any time. One that is only for writing fails each attempt. */
const MAX_ATTEMPTS = 10;

let chunk: Buffer | undefined;
/** A descriptor for each file that the process has open, by the file's `identityOf`. */
let descriptors = new Map<string | undefined, number>();
let listedAt = Number.NEGATIVE_INFINITY;

/**
 * Yields the bytes of a file. Each chunk is valid until the next one is read.
 *
 * @throws Error: the file cannot be read, or not without the risk of dropping a lock.
 */
export function* chunksOf(path: string, status: BigIntStats): Generator<Buffer, undefined> {
  let position = 0;
  do {
    const bytes = readChunk(path, status, position);
    if (bytes.length === 0) return;
    position += bytes.length;
    yield bytes;
  } while (position !== Number(status.size));
}

function readChunk(path: string, status: BigIntStats, position: number): Buffer {
  const identity = identityOf(status);
  if (status.size % SMALLEST_PAGE === 0n || performance.now() - listedAt > LIST_AGE_MS) listDescriptors();

  for (let attempts = 0; descriptors.has(identity); attempts++) {
    if (attempts === MAX_ATTEMPTS) throw new Error(`${path} is open, and cannot be read`);
    const borrowed = descriptors.get(identity) as number;
    // Its number may stand for another file by now, or come to during the read.
    const isValid = (): boolean => identityAt(borrowed) === identity;
    const bytes = isValid() && tryOr(() => readAt(borrowed, position));
    if (bytes && isValid()) return bytes;
    listDescriptors();
  }

  const own = openSync(path, 'r');
  try {
    return readAt(own, position);
  } finally {
    closeSync(own);
  }
}

function readAt(descriptor: number, position: number): Buffer {
  chunk ??= Buffer.allocUnsafe(MIB);
  return chunk.subarray(0, readSync(descriptor, chunk, { position }));
}

function listDescriptors(): void {
  if (process.platform === 'win32') return;
  const folder = process.platform === 'linux' ? '/proc/self/fd' : '/dev/fd';
  const numbers = tryOr(() => readdirSync(folder).map(Number)) ?? [...Array(PROBED_DESCRIPTORS).keys()];
  descriptors = new Map(numbers.map((descriptor) => [identityAt(descriptor), descriptor]));
  listedAt = performance.now();
}

const identityOf = ({ dev, ino }: BigIntStats): string => `${dev} ${ino}`;

const identityAt = (descriptor: number): string | undefined =>
  tryOr(() => identityOf(fstatSync(descriptor, { bigint: true })));
