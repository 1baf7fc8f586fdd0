import type { BucketEntry, Reply, StreamFault, StreamInfo } from '../../../base/contract/broker.js';

export type Answer<V> = Parameters<Reply<V>>;

interface StoredStream {
  readonly created: string;
  readonly maxBytes: number;
  readonly messages: Map<number, { readonly subject: string; readonly bytes: Uint8Array }>;
  first: number;
  last: number;
  bytes: number;
}

/** A sequence, and the stream in which it counts. */
export interface Position {
  readonly sequence: number;
  readonly created?: string | undefined;
}

/** A key-value bucket, which takes room like a stream. */
export interface StoredBucket {
  readonly maxBytes: number;
  readonly bytes: number;
  get(key: string): BucketEntry | undefined;
  update(key: string, bytes: Uint8Array, expected: number): Answer<number>;
}

export const fault = (kind: StreamFault['kind'], message: string): [StreamFault] => [{ kind, message }];

const missing = (): [StreamFault] => fault('missing', 'stream not found');

/** A stream without a limit reserves nothing. */
const reserved = (bytes: number): number => (Number.isFinite(bytes) ? bytes : 0);

/** The streams of an inline server. They outlive its restarts. */
export class StreamStore {
  readonly buckets: Map<string, StoredBucket> = new Map();
  private readonly streams = new Map<string, StoredStream>();
  private readonly readers = new Set<{ readonly name: string; readonly wake: () => void }>();
  private readonly capacity: number;
  private creations = 0;

  constructor(capacity: number) {
    this.capacity = capacity;
  }

  get bytes(): number {
    return this.sumOf('bytes');
  }

  create(name: string, maxBytes: number): Answer<StreamInfo> {
    if (this.streams.has(name)) return this.info(name);
    if (this.sumOf('maxBytes') + reserved(maxBytes) > this.capacity)
      return fault('full', 'insufficient storage resources');
    const created = String(++this.creations);
    this.streams.set(name, { created, maxBytes, messages: new Map(), first: 1, last: 0, bytes: 0 });
    return this.info(name);
  }

  createBucket(name: string, bucket: StoredBucket): Answer<number> {
    const found = this.buckets.get(name);
    if (!found && this.sumOf('maxBytes') + bucket.maxBytes > this.capacity)
      return fault('full', 'insufficient storage resources');
    this.buckets.set(name, found ?? bucket);
    return [undefined, (found ?? bucket).maxBytes];
  }

  info(name: string): Answer<StreamInfo> {
    const stream = this.streams.get(name);
    if (!stream) return missing();
    const { created, first, last, maxBytes } = stream;
    const readers = [...this.readers].filter((reader) => reader.name === name).length;
    return [undefined, { created, first: last === 0 ? 0 : first, last, maxBytes, readers }];
  }

  append(name: string, subject: string, bytes: Uint8Array, after: number | undefined): Answer<number> {
    const stream = this.streams.get(name);
    if (!stream) return fault('unavailable', `no answer: stream ${name} may be missing`);
    if (after !== undefined && after !== stream.last) return fault('conflict', `wrong last sequence: ${stream.last}`);
    if (stream.bytes + bytes.length > stream.maxBytes) return fault('full', 'maximum bytes exceeded');
    if (this.bytes + bytes.length > this.capacity) return fault('full', 'insufficient storage resources');
    stream.messages.set(++stream.last, { subject, bytes });
    stream.bytes += bytes.length;
    for (const reader of this.readers) if (reader.name === name) reader.wake();
    return [undefined, stream.last];
  }

  /** Calls `receive` for each message from a position on, now and later. Returns what stops it. */
  read(
    name: string,
    filter: string | undefined,
    from: Position,
    receive: (at: Position, bytes: Uint8Array) => void,
  ): () => void {
    let { sequence, created } = from;
    const wake = (): void => {
      const stream = this.streams.get(name);
      if (!stream) return;
      if (filter && created && created !== stream.created) sequence = 1;
      created = stream.created;
      for (sequence = Math.max(sequence, stream.first); sequence <= stream.last; sequence++) {
        const message = stream.messages.get(sequence);
        if (message && (!filter || message.subject === filter)) receive({ sequence, created }, message.bytes);
      }
    };
    const reader = { name, wake };
    this.readers.add(reader);
    wake();
    return () => void this.readers.delete(reader);
  }

  purge(name: string, filter: string | undefined, before: number): Answer<undefined> {
    const stream = this.streams.get(name);
    if (!stream) return missing();
    for (const [sequence, { subject, bytes }] of stream.messages) {
      if (sequence >= before) break;
      if (filter && subject !== filter) continue;
      stream.bytes -= bytes.length;
      stream.messages.delete(sequence);
    }
    if (stream.last > 0) stream.first = stream.messages.keys().next().value ?? stream.last + 1;
    return [undefined, undefined];
  }

  delete(name: string): Answer<undefined> {
    return this.streams.delete(name) ? [undefined, undefined] : missing();
  }

  clear(): void {
    this.streams.clear();
    this.buckets.clear();
  }

  private sumOf(size: 'bytes' | 'maxBytes'): number {
    return [...this.streams.values(), ...this.buckets.values()].reduce(
      (sum, stream) => sum + reserved(stream[size]),
      0,
    );
  }
}
