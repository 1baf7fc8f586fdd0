import { randomUUID } from 'node:crypto';
import type { ObjectStore } from '@nats-io/obj';
import { Objm } from '#nats-obj';
import { type Clients, type Connection, REQUEST_TIMEOUT_MS } from '../connection.js';

interface Bucket {
  readonly name: string;
  readonly replicas: number;
  /** In nanoseconds. */
  readonly ttl: number;
}

/** Holds messages above the server's `max_payload` in an object store, which is created on first use. */
export class LargeMessages {
  private store: ObjectStore | undefined;
  private readonly connection: Connection;
  private readonly bucket: Bucket;

  constructor(connection: Connection, bucket: Bucket) {
    this.connection = connection;
    this.bucket = bucket;
  }

  /** Returns the name of the new object. */
  async put(body: Uint8Array): Promise<string> {
    const name = randomUUID();
    await this.connection.request('store a large value for', async (clients, isRetry) => {
      const store = await this.open(clients, isRetry);
      await store.putBlob({ name }, body);
    });
    return name;
  }

  /** Returns undefined if the object was deleted or has expired. */
  get(name: string): Promise<Uint8Array | undefined> {
    return this.connection.request('read a large value for', async (clients, isRetry) => {
      const store = await this.open(clients, isRetry);
      const object = await store.get(name);
      // The stream reports the same error.
      object?.error.catch(() => undefined);
      return object ? readAll(object.data) : undefined;
    });
  }

  async delete(name: string): Promise<void> {
    await this.store?.delete(name);
  }

  private async open({ js }: Clients, isRetry: boolean): Promise<ObjectStore> {
    const { name, ...options } = this.bucket;
    if (isRetry || !this.store) this.store = await new Objm(js).create(name, options);
    return this.store;
  }
}

/** Unlike `getBlob`, this gives up if the data stops, as it does when the object is deleted during the download. */
async function readAll(data: ReadableStream<Uint8Array>): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  const stalled = new AbortController();
  const watchdog = setTimeout(() => stalled.abort(new Error('the download has stalled')), REQUEST_TIMEOUT_MS);
  const write = (part: Uint8Array): void => {
    parts.push(part);
    watchdog.refresh();
  };
  await data.pipeTo(new WritableStream({ write }), { signal: stalled.signal }).finally(() => clearTimeout(watchdog));
  return Buffer.concat(parts);
}
