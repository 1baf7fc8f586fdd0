import { Buffer } from 'node:buffer';
import { closeSync, readSync, writeSync } from 'node:fs';
import { IN_MEMORY, openUnnamedFile } from './open-unnamed-file.js';

/** A shorter message is as fast in the pipe. */
const MIN_BYTES = 16_384;
/** Room for the messages of one direction. Only what was used takes memory. */
const ROOM = 8 * 2 ** 20;
/** Room for the counters before the messages. */
const COUNTERS = 4_096;
const COUNTER = 4;

/** Where a message is in the file: its position and its length. */
const PLACE = 8;

/** Memory up to this size is kept for the next message. */
const KEPT_BYTES = 2 ** 20;

/** Which end of the file this is. */
export type End = 'pool' | 'worker';

interface Place {
  readonly from: number;
  readonly to: number;
}

/**
 * Carries large messages between a pool and a worker process, in memory. A pipe holds some 200 kB, so whoever writes more
 * has to wait until the other end reads. Only the place of the message goes through the pipe, which keeps the order of all
 * messages.
 */
export class MessageFile {
  /** Messages that the other end has not read, oldest first. */
  private readonly unread: Place[] = [];
  private sent = 0;
  private received = 0;
  private readonly counter = Buffer.alloc(COUNTER);
  private kept = Buffer.alloc(0);
  private readonly fd: number;
  private readonly writesAt: number;
  private readonly readsAt: number;

  constructor(fd: number, end: End) {
    this.fd = fd;
    this.writesAt = end === 'pool' ? 0 : 1;
    this.readsAt = 1 - this.writesAt;
  }

  /** Writes a message. Returns what to send through the pipe in its place, or undefined if there is no room. */
  write(message: Uint8Array): Buffer | undefined {
    const { length } = message;
    if (length < MIN_BYTES || length > ROOM) return undefined;
    this.forgetRead();
    const from = this.findRoom(length);
    if (from === undefined || !this.writeAll(message, COUNTERS + this.writesAt * ROOM + from)) return undefined;
    this.unread.push({ from, to: from + length });
    this.sent++;
    const place = Buffer.allocUnsafe(PLACE);
    place.writeUInt32LE(from);
    place.writeUInt32LE(length, COUNTER);
    return place;
  }

  /** Reads the message at a place. It must be used before the next one is read. */
  read(place: Buffer): Buffer {
    const from = place.readUInt32LE();
    const length = place.readUInt32LE(COUNTER);
    const room = length <= this.kept.length ? this.kept : Buffer.allocUnsafeSlow(length);
    if (length <= KEPT_BYTES) this.kept = room;
    readSync(this.fd, room, 0, length, COUNTERS + this.readsAt * ROOM + from);
    this.received++;
    this.counter.writeUInt32LE(this.received % 2 ** 32);
    writeSync(this.fd, this.counter, 0, COUNTER, this.readsAt * COUNTER);
    return room.subarray(0, length);
  }

  close(): void {
    closeSync(this.fd);
  }

  /** Finds room at the beginning, so that little memory is used, or behind the last message. */
  private findRoom(length: number): number | undefined {
    const first = this.unread[0];
    const last = this.unread.at(-1);
    if (!first || !last) return 0;
    const isWrapped = last.from < first.from;
    if (!isWrapped && length <= first.from) return 0;
    return last.to + length <= (isWrapped ? first.from : ROOM) ? last.to : undefined;
  }

  private forgetRead(): void {
    if (this.unread.length === 0) return;
    readSync(this.fd, this.counter, 0, COUNTER, this.writesAt * COUNTER);
    const unread = (this.sent - this.counter.readUInt32LE()) % 2 ** 32;
    this.unread.splice(0, this.unread.length - unread);
  }

  /** Returns false if the memory is full. */
  private writeAll(message: Uint8Array, at: number): boolean {
    try {
      for (let done = 0; done < message.length; ) {
        done += writeSync(this.fd, message, done, message.length - done, at + done);
      }
      return true;
    } catch {
      return false;
    }
  }
}

/** Opens a file for large messages, or returns undefined if this machine has no files in memory. */
export function openMessageFile(): number | undefined {
  try {
    return openUnnamedFile(COUNTERS, [IN_MEMORY]);
  } catch {
    return undefined;
  }
}
