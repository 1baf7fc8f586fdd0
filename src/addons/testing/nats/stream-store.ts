import type { Reply, StreamFault, StreamInfo } from '../../../base/contract/broker.js';

export type Answer<V> = Parameters<Reply<V>>;

interface StoredStream {
  readonly created: string;
  readonly maxBytes: number;
  readonly messages: Map<number, Uint8Array>;
  first: number;
  last: number;
  bytes: number;
}

export const fault = (kind: StreamFault['kind'], message: string): [StreamFault] => [{ kind, message }];

const missing = (): [StreamFault] => fault('missing', 'stream not found');

/** The streams of an inline server. They outlive its restarts. */
export class StreamStore {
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
    if (this.sumOf('maxBytes') + maxBytes > this.capacity) return fault('full', 'insufficient storage resources');
    const created = String(++this.creations);
    this.streams.set(name, { created, maxBytes, messages: new Map(), first: 1, last: 0, bytes: 0 });
    return this.info(name);
  }

  info(name: string): Answer<StreamInfo> {
    const stream = this.streams.get(name);
    if (!stream) return missing();
    const { created, first, last, maxBytes } = stream;
    const readers = [...this.readers].filter((reader) => reader.name === name).length;
    return [undefined, { created, first: last === 0 ? 0 : first, last, maxBytes, readers }];
  }

  append(name: string, bytes: Uint8Array, after: number | undefined): Answer<number> {
    const stream = this.streams.get(name);
    if (!stream) return fault('unavailable', `no answer: stream ${name} may be missing`);
    if (after !== undefined && after !== stream.last) return fault('conflict', `wrong last sequence: ${stream.last}`);
    if (stream.bytes + bytes.length > stream.maxBytes) return fault('full', 'maximum bytes exceeded');
    stream.messages.set(++stream.last, bytes);
    stream.bytes += bytes.length;
    for (const reader of this.readers) if (reader.name === name) reader.wake();
    return [undefined, stream.last];
  }

  /** Calls `receive` for each message from a sequence on, now and later. Returns what stops it. */
  read(name: string, from: number, receive: (sequence: number, bytes: Uint8Array) => void): () => void {
    let next = from;
    const wake = (): void => {
      const stream = this.streams.get(name);
      if (!stream) return;
      for (next = Math.max(next, stream.first); next <= stream.last; next++)
        receive(next, stream.messages.get(next) as Uint8Array);
    };
    const reader = { name, wake };
    this.readers.add(reader);
    wake();
    return () => void this.readers.delete(reader);
  }

  purge(name: string, before: number): Answer<undefined> {
    const stream = this.streams.get(name);
    if (!stream) return missing();
    for (; stream.first < before && stream.first <= stream.last; stream.first++) {
      stream.bytes -= (stream.messages.get(stream.first) as Uint8Array).length;
      stream.messages.delete(stream.first);
    }
    return [undefined, undefined];
  }

  delete(name: string): Answer<undefined> {
    return this.streams.delete(name) ? [undefined, undefined] : missing();
  }

  clear(): void {
    this.streams.clear();
  }

  private sumOf(size: 'bytes' | 'maxBytes'): number {
    return [...this.streams.values()].reduce((sum, stream) => sum + stream[size], 0);
  }
}
