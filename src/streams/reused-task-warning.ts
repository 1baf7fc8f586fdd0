// The development warning for a task that is modified while it is queued.

import { warnOnce } from '#platform';
import type { HandoverWatch } from '../scheduler/types.js';
import type { Task } from '../task.js';

/** Every object is tracked until this many have been seen. */
const ALWAYS_TRACKED = 128;
/**
 * After that, one object in this many is tracked for the next `ROTATION` tasks. Looking up every task would cost 30 ns
 * each.
 */
const TRACK_ONE_IN = 1024;
const ROTATION = 32;
/** The approximate maximum number of values in a fingerprint. */
const MAX_VALUES = 256;
/** A long list is sampled with this many leading elements, plus as many evenly spaced ones. */
const SPREAD = 32;

const REUSED =
  'The same object was modified and submitted again while it was still queued as a task. A task is copied only when it is sent, so the earlier task has changed as well. Submit a copy each time: structuredClone(task), or Buffer.from(bytes).';

/** The most recent submission of an object as a task. */
interface Handover {
  readonly fingerprint: readonly unknown[];
  /** Number of its submissions that have not reached the queue yet. */
  pending: number;
  task: Task | undefined;
}

/** Warns if an object is mutated and submitted again while it is still queued. Only a sample of tasks is checked. */
export class ReuseWatch implements HandoverWatch {
  private watched: WeakMap<object, Handover> | undefined;
  private count = 0;
  private hasWarned = false;

  handed(value: unknown): void {
    if (typeof value !== 'object' || value === null || this.hasWarned) return;
    const isFirst = ++this.count <= ALWAYS_TRACKED;
    const sinceSample = this.count % TRACK_ONE_IN;
    if (!isFirst && sinceSample > ROTATION) return this.forget();
    const before = this.watched?.get(value);
    if (isFirst || sinceSample === 0 || before) this.compare(value, before);
  }

  /** The value has become a task in the queue. */
  queued(task: Task): void {
    const handover = this.watched?.get(task.value as object);
    if (!handover) return;
    if (handover.pending > 0) handover.pending--;
    handover.task = task;
  }

  forget(): void {
    this.watched = undefined;
  }

  private compare(value: object, before: Handover | undefined): void {
    const fingerprint = fingerprintOf(value);
    this.watched ??= new WeakMap();
    if (before && waits(before) && differ(before.fingerprint, fingerprint)) {
      this.hasWarned = true;
      this.forget();
      warnOnce('REARGUARD_REUSED_TASK', () => REUSED);
    } else if (before && this.count > ALWAYS_TRACKED) this.watched.delete(value);
    else this.watched.set(value, { fingerprint, pending: (before?.pending ?? 0) + 1, task: undefined });
  }
}

const waits = ({ pending, task }: Handover): boolean => pending > 0 || (!!task && task.leasedAt < task.queuedAt);

const differ = (a: readonly unknown[], b: readonly unknown[]): boolean =>
  a.length !== b.length || a.some((each, at) => !Object.is(each, b[at]));

/** Lists some of the primitives in a value, from the outside in. It calls no getters of fields, and never throws. */
function fingerprintOf(value: object): unknown[] {
  const values: unknown[] = [value];
  try {
    for (let at = 0; at < values.length; at++) {
      const each = values[at];
      if (typeof each !== 'object' || each === null) continue;
      values[at] = values.length < MAX_VALUES && addMembers(each, values);
    }
  } catch {
    // A proxy, or a detached buffer. Cloning it will report the error.
    return [];
  }
  return values;
}

/** Adds a sample of the members of an object to `values`. Returns its size. */
function addMembers(value: object, values: unknown[]): number {
  if (value instanceof Date) return value.getTime();
  if (value instanceof ArrayBuffer) return addMembers(new Uint8Array(value), values);
  if (value instanceof Map || value instanceof Set) {
    const members = value[Symbol.iterator]();
    for (let left = Math.min(value.size, SPREAD); left > 0; left--) values.push(members.next().value);
    return value.size;
  }
  const isView = ArrayBuffer.isView(value);
  // Shared memory is meant to change.
  if (isView && value.buffer[Symbol.toStringTag] !== 'ArrayBuffer') return 0;
  if (value instanceof DataView)
    return addMembers(new Uint8Array(value.buffer, value.byteOffset, value.byteLength), values);
  const keys = isView || Array.isArray(value) ? undefined : Object.keys(value);
  const { length } = keys ?? (value as unknown[]);
  const step = Math.ceil(length / SPREAD);
  for (let at = 0; at < length; at += at < SPREAD ? 1 : Math.max(1, Math.min(step, length - 1 - at)))
    values.push(isView ? (value as Uint8Array)[at] : Object.getOwnPropertyDescriptor(value, keys?.[at] ?? at)?.value);
  return length;
}
