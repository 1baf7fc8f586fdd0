import type { LeaseId } from '../../../base/contract/task.js';
import { cloneError } from '../../../base/serialization/clone-error.js';
import { encodeError } from '../../../base/wire/encode-error.js';
import type { OutcomesFrame, ProgressFrame, UpFrame } from '../../../base/wire/worker-frames.js';
import { type About, itemAt } from '../protocol/messages.js';
import { type Batch, batchOfLease, type HostWorker } from './host-model.js';

/** Consecutive tasks of a batch. */
export interface Span {
  readonly batch: Batch;
  /** Position of the first one in the batch, and in the list of leases that it was found in. */
  readonly position: number;
  readonly at: number;
  count: number;
}

/** Sorts the leases of a worker by batch. An aborted task stands alone, unless its batch is a window. */
export function spansOf(worker: HostWorker, leases: LeaseId | LeaseId[], count: number, isWindow: boolean): Span[] {
  const spans: Span[] = [];
  let last: Span | undefined;
  for (let at = 0; at < count; at++) {
    const lease = itemAt(leases, at);
    const next = last ? last.position + last.count : 0;
    if (last?.batch.settled[next] === 0 && lease === last.batch.first + next && (isWindow || !last.batch.aborted)) {
      last.count++;
      continue;
    }
    const batch = batchOfLease(worker, lease);
    last = batch && { batch, position: lease - batch.first, at, count: 1 };
    if (last) spans.push(last);
  }
  return spans;
}

/** Names tasks for a later controller. */
export function aboutOf({ message, slot }: Batch, position: number, count: number): About | undefined {
  const { names, frame, input } = message;
  if (names === undefined) return undefined;
  const end = position + count;
  return {
    names: typeof names === 'number' ? names + position : names.slice(position, end),
    count,
    host: slot.tenant.hostName,
    input,
    attempts: frame.attempts?.slice(position, end),
  };
}

/** Number of results that a task has given so far, with those that it was told to skip. */
export const resultsOf = ({ message, emitting }: Batch, position: number): number =>
  (message.frame.skips?.[position] ?? 0) + (emitting?.get(position)?.sent ?? 0);

export function sendFrame({ slot, arrivedAt }: Batch, frame: UpFrame, about?: About): void {
  const heldMs = (slot.worker?.lastAnswerAt ?? arrivedAt) - arrivedAt;
  slot.tenant.send({ type: 'frame', slot: slot.id, frame, about, heldMs, worker: slot.lastWorker });
}

/** Sends the outcomes of a span to their controller. A result that cannot travel fails its own task, and no other. */
export function sendOutcomes(span: Span, whole: OutcomesFrame): void {
  const { batch, position, at, count } = span;
  const frame = slice(whole, span);
  const named = batch.aborted?.has(position) ? undefined : aboutOf(batch, position, count);
  const about = named && {
    ...named,
    results: frame.ended?.map((each) => resultsOf(batch, position + each)),
    family: frame.children && batch.slot.tenant.newFamily(),
  };
  try {
    sendFrame(batch, frame, about);
  } catch (error) {
    if (frame.isFailedWindow) {
      const values = frame.values.with(0, encodeError(cloneError('error', frame.values[0], error)));
      return sendFrame(batch, { ...frame, values }, about);
    }
    if (count === 1) return sendFailure(batch, position, cloneError('result', frame.values[0], error), frame.ranMs);
    for (let i = 0; i < count; i++) sendOutcomes({ batch, position: position + i, at: at + i, count: 1 }, whole);
  }
}

export function sendProgress(worker: HostWorker, frame: ProgressFrame): void {
  const batch = batchOfLease(worker, frame.lease);
  try {
    if (batch) sendFrame(batch, { ...frame, lease: batch.message.frame.first + frame.lease - batch.first });
  } catch {
    // A report that cannot travel is no reason to fail its task.
  }
}

export function sendFailure(batch: Batch, position: number, error: unknown, ranMs: number): void {
  const leases = batch.message.frame.first + position;
  const rest = { children: undefined, times: undefined, memory: undefined };
  const frame: UpFrame = { type: 'outcomes', leases, values: [encodeError(error)], failed: [0], ranMs, ...rest };
  sendFrame(batch, frame, aboutOf(batch, position, 1));
}

/** Returns the part of a frame that belongs to a span, with the leases of the controller. */
function slice(frame: OutcomesFrame, { batch, position, at, count }: Span): OutcomesFrame {
  const leases = batch.message.frame.first + position;
  if (count === frame.values.length) return { ...frame, leases };
  const end = at + count;
  const isInside = (each: number): boolean => each >= at && each < end;
  const orNone = <V>(list: V[] | undefined): V[] | undefined => (list?.length ? list : undefined);
  const positions = (list: number[] | undefined) => orNone(list?.filter(isInside).map((each) => each - at));
  const times = frame.times?.slice(at, end);
  return {
    ...frame,
    leases,
    values: frame.values.slice(at, end),
    failed: positions(frame.failed),
    ended: positions(frame.ended),
    children: orNone(frame.children?.filter(([each]) => isInside(each)).map(([each, born]) => [each - at, born])),
    times,
    ranMs: times?.reduce((sum, ms) => sum + ms) ?? (frame.ranMs * count) / frame.values.length,
  };
}
