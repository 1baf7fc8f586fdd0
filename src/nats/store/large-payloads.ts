import type { ObjectStore } from '@nats-io/obj';
import { ConnectionError } from '../nats-errors.js';
import { type Cursor, pack, unpack } from './chunk-messages.js';

/** Larger payloads go through the object store. */
const MAX_MESSAGE_BYTES = 512 * 1024;

/** Timeout of a request to the object store. For comparison: a payload of 20 MB takes half a second on one machine. */
const REQUEST_TIMEOUT_MS = 15_000;

/** A message that refers to a payload in the object store. */
interface PayloadReference {
  readonly blob: string;
  /** Kept in the message, because it is still needed after the payload was deleted. */
  readonly cursor: Cursor;
}

/** Stores payloads that are too large for a message in the object store, and reads them back. */
export class Payloads {
  private readonly blobs: () => Promise<ObjectStore>;
  private store: Promise<ObjectStore> | undefined;
  /** Maximum size of a message in bytes. */
  readonly mostBytes: number;

  /** `blobs` opens the object store. It is called when the store is first needed. */
  constructor(maxPayload: number, blobs: () => Promise<ObjectStore>) {
    this.mostBytes = Math.min(MAX_MESSAGE_BYTES, Math.floor(maxPayload / 2));
    this.blobs = blobs;
  }

  /** Returns the message to send and, if the payload went to the object store, its name there. */
  async put(
    bytes: Uint8Array,
    name: string,
    cursor: Cursor,
  ): Promise<{ readonly bytes: Uint8Array; readonly blob: string | undefined }> {
    if (bytes.length <= this.mostBytes) return { bytes, blob: undefined };
    await withTimeout((await this.openStore()).putBlob({ name }, bytes));
    return { bytes: pack({ blob: name, cursor } satisfies PayloadReference), blob: name };
  }

  /** Reads a message, and its payload from the object store if it has one there. */
  async open<V extends object>(bytes: Uint8Array): Promise<{ readonly value: V; readonly blob: string | undefined }> {
    const value = unpack<V | PayloadReference>(bytes);
    if (!('blob' in value)) return { value, blob: undefined };
    const found = await withTimeout((await this.openStore()).getBlob(value.blob));
    if (!found) throw new ConnectionError(`${value.blob} is not in the object store any more`);
    return { value: unpack<V>(found), blob: value.blob };
  }

  /** Deletes a payload that is not needed any more. Errors are ignored, because the whole store is deleted with the run. */
  async drop(blob: string): Promise<void> {
    try {
      await (await this.openStore()).delete(blob);
    } catch {
      // The object store is deleted with the run.
    }
  }

  private openStore(): Promise<ObjectStore> {
    this.store ??= this.blobs().catch((error: unknown) => {
      this.store = undefined;
      throw error;
    });
    return this.store;
  }
}

/** Adds a timeout, because the client may wait forever for parts from a server that was lost. */
function withTimeout<V>(work: Promise<V>): Promise<V> {
  return new Promise((resolve, reject) => {
    const late = Object.assign(new Error('the object store does not answer'), { name: 'TimeoutError' });
    const timer = setTimeout(() => reject(late), REQUEST_TIMEOUT_MS);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
