import type { Sample } from '../../../base/wire/serializer-sample.js';
import type { EncodedError } from '../../../base/wire/worker-frames.js';
import { encode } from '../protocol/codec.js';
import type { Fingerprint } from '../protocol/messages.js';
import { MAX_HEADER_BYTES, piecesOf, writePacket } from '../protocol/packet.js';
import type { Checkpoint } from './run-ledger.js';

/** How a run has ended: with all results, or with this error. */
export interface RunEnding {
  readonly error: EncodedError | undefined;
  readonly input: Fingerprint;
}

/** What is known of a job before its scheduler is read. */
export interface Job {
  readonly solver: string | undefined;
  /** Of the serializer that has encoded the stored results and child tasks. */
  readonly sample?: Sample;
  /** The hash of all its tasks, if they were given as a list. */
  readonly list: number | undefined;
}

/** An entry in the state stream. It is stored only right after the one before, so each is also a claim to the lead. */
export interface StateRecord {
  readonly runId: string;
  readonly epoch: number;
  readonly job: Job;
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
  return piecesOf(encode(record), maxBytes - MAX_HEADER_BYTES).map((piece, index, { length: count }) =>
    writePacket({ kind: 'piece', session: controller, sequence: after + 1 + index, index, count }, [piece]),
  );
}
