import type { EncodedError } from '../../../base/wire/worker-frames.js';
import { piecesOf } from '../protocol/byte-parts.js';
import { encode } from '../protocol/codec.js';
import { MAX_HEADER_BYTES, writePacket } from '../protocol/packet.js';
import type { Checkpoint } from './run-ledger.js';

/** How a run has ended: with all results, or with this error. */
export interface RunEnding {
  readonly error: EncodedError | undefined;
}

/** An entry in the state stream. It is stored only right after the one before, so each is also a claim to the lead. */
export interface StateRecord {
  readonly runId: string;
  readonly epoch: number;
  /** After this silence the lead is free: 0 if the controller has left in order. */
  readonly leaseMs: number;
  /** Controllers that wait for this run. They share its ending; any other begins a new run. */
  readonly standbys: readonly string[];
  /** Time of day. A claim has none. */
  readonly writtenAt?: number | undefined;
  readonly checkpoint?: Checkpoint | undefined;
  readonly ending?: RunEnding | undefined;
}

/** Returns the messages of a record that follows the sequence `after`. Their session is the id of the controller. */
export function recordPackets(record: StateRecord, controller: string, after: number, maxBytes: number): Uint8Array[] {
  return piecesOf([encode(record)], maxBytes - MAX_HEADER_BYTES).map((piece, index, { length: count }) =>
    writePacket({ kind: 'piece', session: controller, sequence: after + 1 + index, index, count }, piece),
  );
}
