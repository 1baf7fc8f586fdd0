// Estimates the size of a value at a bounded cost, without serializing it.

import { isObject } from '../../utils/is-object.js';
import { binaryBytes, primitiveBytes, WORD } from './byte-size.js';
import { ownValue } from './object-graph.js';
import { textBytes } from './plain-values.js';

/** Tasks up to this size are pulled as far ahead as `queueCapacity` allows. */
export const SMALL_TASK_BYTES = 2048;

/** The maximum number of objects that one estimate looks into. */
const MAX_OBJECTS = 1024;
/** This many rows usually show that a batch is large. */
const FEW_OBJECTS = 4;
/** Primitives and buffers are cheap to measure, so this many are read for each object that the budget allows. */
const MEMBERS_PER_OBJECT = 32;
/** When objects are sampled, the sample is kept small enough to give each this budget for its nested objects. */
const BUDGET_PER_SAMPLE = 4;
/** A row takes the budget of one object for this many fields, which makes about 4,096 fields for a whole table. */
const FIELDS_PER_OBJECT = 4;
const MIN_SAMPLES = 8;

/**
 * Estimates the size of a value that has not been serialized. A character counts as one byte, and shared memory as
 * none. It calls no getters of fields, and never throws.
 *
 * The cost is bounded by a budget of objects. The members of an object share its budget, so a member with many small
 * objects cannot hide a large buffer in another. Collections that exceed their budget are sampled.
 *
 * @param seen - objects that are already counted. Those that this call reaches are added.
 */
export const estimateBytes = (value: unknown, seen?: WeakSet<object>): number => estimate(value, seen, 'all-fields');

/**
 * A quicker `estimateBytes` for tasks that are pulled just in time, which reads about 4,096 fields of a table. One
 * large value in a wide table may be missed, or count many times. That is good enough to decide how far to read ahead,
 * but not to size a backlog, or for a limit beyond which values are dropped or a stream fails.
 */
export const estimateTaskBytes = (task: unknown, seen?: WeakSet<object>): number =>
  estimate(task, seen, 'limited-fields');

/** Whether a task exceeds `SMALL_TASK_BYTES`. For most that do, a few of their objects show it. */
export const isLargeTask = (task: unknown): boolean =>
  estimate(task, undefined, 'limited-fields', FEW_OBJECTS) > SMALL_TASK_BYTES ||
  estimateTaskBytes(task) > SMALL_TASK_BYTES;

/** Whether the fields of a table's rows count against the budget, so that fewer rows of a wide table are read. */
type TableEffort = 'all-fields' | 'limited-fields';

/** What one estimate carries through all objects of a value. */
interface Walk {
  readonly seen: WeakSet<object>;
  readonly effort: TableEffort;
}

function estimate(
  value: unknown,
  seen: WeakSet<object> | undefined,
  effort: TableEffort,
  budget = MAX_OBJECTS,
): number {
  if (!isObject(value)) return primitiveBytes(value);
  try {
    const walk = { seen: seen ?? new Set(), effort };
    return Math.min(Math.round(objectBytes(value, budget, walk)), Number.MAX_SAFE_INTEGER);
  } catch {
    // A proxy, or an object that imitates a known type. Cloning it will report the error.
    return WORD;
  }
}

/**
 * The size of a part of a packed message. An array among them holds strings, which are all counted. Only in a malformed
 * message can it have holes, and so any length. It is then estimated, which bounds the cost.
 */
export const nativeBytes = (native: unknown): number =>
  (Array.isArray(native) ? textBytes(native) : undefined) ?? estimateBytes(native);

function objectBytes(value: object, budget: number, walk: Walk): number {
  if (walk.seen.has(value)) return WORD;
  walk.seen.add(value);
  return WORD + (binaryBytes(value) ?? contentBytes(value, budget, walk));
}

/** Estimates the members of a container. The `weight` of a sampled member is the number of members it stands for. */
function contentBytes(value: object, budget: number, walk: Walk): number {
  const maxMembers = budget * MEMBERS_PER_OBJECT;
  // Maps and sets have no access by index, so measure their first entries and scale the result up.
  if (value instanceof Map || value instanceof Set) {
    const entries = value[Symbol.iterator]();
    const first = Array.from({ length: Math.min(value.size, maxMembers) }, () => entries.next().value);
    const members = value instanceof Map ? first.flat() : first;
    if (first.length === 0) return 0;
    return (contentBytes(members, budget, walk) * value.size) / first.length;
  }
  const keys = Array.isArray(value) ? undefined : Object.getOwnPropertyNames(value);
  const nested: { readonly member: object; readonly weight: number }[] = [];
  let bytes = 0;
  // First, measure primitives and binary data, and set the nested containers aside. Every property of an object is
  // read, but only a sample of a long array.
  const memberCount = (keys ?? (value as unknown[])).length;
  visitSample(memberCount, keys?.length ?? maxMembers, (index, weight) => {
    const member = keys ? ownValue(value, keys[index] as string) : (value as unknown[])[index];
    if (!isObject(member)) bytes += weight * primitiveBytes(member);
    else if (binaryBytes(member) !== undefined) bytes += weight * objectBytes(member, 0, walk);
    else nested.push({ member, weight });
  });
  // Then divide the budget, less 1 for this object, among a sample of those containers. If none is left, each counts
  // only as a reference.
  const maxSamples = Math.min(nested.length, budget - 1, Math.max(MIN_SAMPLES, Math.floor(budget / BUDGET_PER_SAMPLE)));
  if (maxSamples === 0) return bytes + nested.length * WORD;
  const mayBeWideTable = walk.effort === 'limited-fields' && !keys && maxSamples > MIN_SAMPLES;
  const samples = mayBeWideTable ? Math.min(maxSamples, rowsToRead(nested, budget)) : maxSamples;
  const share = Math.floor((budget - 1) / samples);
  visitSample(nested.length, samples, (index, sampleWeight) => {
    const { member, weight } = nested[index] as (typeof nested)[number];
    bytes += sampleWeight * weight * objectBytes(member, share, walk);
  });
  return bytes;
}

/**
 * Returns how many rows of a table fit the budget. The middle row gives their width, because the first may be a header.
 * Rows that are arrays are sampled by themselves, so their number has no further limit.
 */
function rowsToRead(rows: readonly { readonly member: object }[], budget: number): number {
  const middle = rows[rows.length >> 1]?.member as object;
  if (Array.isArray(middle)) return Infinity;
  return Math.max(MIN_SAMPLES, Math.floor((budget * FIELDS_PER_OBJECT) / Object.keys(middle).length));
}

/**
 * Visits up to `limit` evenly spaced indices, each with the number of members that it represents. The first and the
 * last member often differ from the rest, so they represent only themselves.
 */
function visitSample(length: number, limit: number, visit: (index: number, weight: number) => void): void {
  // The two ends are visited separately if not all members fit, and the limit leaves room between the ends.
  const separatesEnds = length > limit && limit > 2;
  const margin = separatesEnds ? 1 : 0;
  const count = Math.min(length, limit) - 2 * margin;
  const step = (length - 2 * margin) / count;
  if (separatesEnds) visit(0, 1);
  for (let i = 0; i < count; i++) visit(margin + Math.floor(i * step), step);
  if (separatesEnds) visit(length - 1, 1);
}
