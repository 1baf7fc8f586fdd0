import { ownValue } from './clone-fault.js';

/** By default, tasks up to this size are pulled as far ahead as `queueCapacity` allows. */
export const SMALL_TASK_BYTES = 2048;

/** What a number, or the reference to a value, takes. */
const WORD = 8;
/** Number of objects that are looked into. Any further one counts as a word. */
const MAX_OBJECTS = 64;
/** So many members are all looked at. */
const MAX_FIELDS = 32;
/** Number of members that stand for a longer list, a map or a set. */
const SAMPLES = 8;

/**
 * Estimates how many bytes a value takes, from a sample of its members. A character counts as one byte, and shared
 * memory as none. It calls no getters of fields, and never throws.
 */
export function estimateBytes(value: unknown): number {
  try {
    return Math.min(bytesOf(value, []), Number.MAX_SAFE_INTEGER);
  } catch {
    // A proxy, or an object that imitates a known type. Cloning it will report the error.
    return WORD;
  }
}

function bytesOf(value: unknown, seen: object[]): number {
  if (typeof value === 'string') return WORD + value.length;
  if (typeof value !== 'object' || value === null || seen.length >= MAX_OBJECTS || seen.includes(value)) return WORD;
  seen.push(value);
  return WORD + contentOf(value, seen);
}

function contentOf(value: object, seen: object[]): number {
  // Views of one buffer usually follow each other, so each counts with its part.
  if (ArrayBuffer.isView(value)) return Math.min(value.byteLength, contentOf(value.buffer, seen));
  if ((value as ArrayBuffer)[Symbol.toStringTag] === 'ArrayBuffer') return (value as ArrayBuffer).byteLength;
  if (value instanceof Map || value instanceof Set) {
    const members = value[Symbol.iterator]();
    const first = Array.from({ length: Math.min(value.size, SAMPLES) }, () => members.next().value);
    return first.length && (contentOf(first, seen) * value.size) / first.length;
  }
  const keys = Array.isArray(value) ? undefined : Object.keys(value);
  const { length } = keys ?? (value as unknown[]);
  const samples = length <= MAX_FIELDS ? length : keys ? MAX_FIELDS : SAMPLES;
  let bytes = 0;
  for (let sample = 0; sample < samples; sample++) {
    const at = Math.floor((sample * length) / samples);
    bytes += bytesOf(ownValue(value, keys?.[at] ?? `${at}`), seen);
  }
  return samples && Math.ceil((bytes * length) / samples);
}
