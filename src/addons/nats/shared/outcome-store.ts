import { Buffer } from 'node:buffer';
import type { Permit } from './claim-shard.js';
import type { Answer } from './claim-table.js';
import { type BucketUser, LastingBucket } from './lasting-bucket.js';

const BUCKET_BYTES = 2 ** 26;
/** An outcome may take this share of the bucket. */
const MAX_SHARE = 1 / 16;
const MAX_PIECE_BYTES = 2 ** 17;
/** The server deletes an outcome that a dead controller has left. */
const TTL_MS = 60_000;
const RETRY_MS = 200;

/** The outcomes of ids, on their way to the controllers that have waited for them. */
export class OutcomeStore {
  /** Permits whose outcome is being stored. */
  readonly unsent: Set<Permit> = new Set();
  private readonly bucket: LastingBucket;
  private readonly timers: BucketUser['timers'];
  private readonly pieceBytes: number;
  private readonly sent: () => void;

  constructor(user: BucketUser, pool: string, replicas: number, sent: () => void) {
    this.bucket = new LastingBucket(user, `RG_${pool}_OUTCOMES`, { replicas, maxBytes: BUCKET_BYTES, ttlMs: TTL_MS });
    this.pieceBytes = Math.min(MAX_PIECE_BYTES, user.broker.maxMessageBytes);
    this.timers = user.timers;
    this.sent = sent;
    this.bucket.open(() => undefined);
  }

  /** Waits for room. Answers with undefined if the outcome is too large, or if waiting longer cannot help. */
  put(permit: Permit, bytes: Uint8Array, done: (answer?: Answer) => void, tries = 0): void {
    const { bucket, pieceBytes, unsent } = this;
    const key = `${permit.claim.id}.${tries}`;
    const end = (answer?: Answer): void => {
      unsent.delete(permit);
      done(answer);
      this.sent();
    };
    const next = (at: number): void => {
      const piece = bytes.subarray(at * pieceBytes, (at + 1) * pieceBytes);
      // Parts of outcomes could fill the bucket, and wait for each other.
      const full = (): void => {
        this.delete({ key, pieces: at });
        this.timers.after(RETRY_MS, () => this.put(permit, bytes, done, tries + 1));
      };
      if (piece.length === 0) end({ key, pieces: at });
      else bucket.update(`${key}.${at}`, piece, 0, () => next(at + 1), full);
    };
    unsent.add(permit);
    if (bytes.length > bucket.maxBytes * MAX_SHARE || tries * RETRY_MS > TTL_MS) end();
    else next(0);
  }

  delete({ key, pieces }: Answer): void {
    for (let at = 0; at < pieces; at++) this.bucket.delete(`${key}.${at}`);
  }

  /** Answers with undefined if a piece is gone. */
  get(answer: Answer, done: (bytes?: Uint8Array) => void, pieces: Uint8Array[] = []): void {
    if (pieces.length === answer.pieces) return done(Buffer.concat(pieces));
    this.bucket.get(`${answer.key}.${pieces.length}`, (entry) =>
      entry?.bytes.length ? this.get(answer, done, [...pieces, entry.bytes]) : done(),
    );
  }
}
