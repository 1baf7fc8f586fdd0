import { types } from 'node:util';
import { crc32 } from 'node:zlib';
import { classNameOf } from '../../../base/errors/describe-value.js';
import { encodeWith, type Serializer } from '../../../base/serialization/serializer.js';
import type { CheckedRun } from '../options/check-nats-options.js';

/** What lies deeper is not compared, so that no stack overflows. */
const MAX_DEPTH = 200;
/** From this length, a call of zlib is faster than a loop. */
const LONG_TEXT = 128;

/** Hashes the tasks of a run, each with its number. As in a journal, its `id` stands for a task that has one. */
export class TaskHashes {
  /** The sum over all tasks, if they can be read without using them up. */
  readonly list: number | undefined;
  private readonly id: CheckedRun['id'];
  private readonly serializer: Serializer | undefined;
  private readonly ofList: Int32Array = new Int32Array();

  constructor({
    scheduler,
    id,
    serializer,
  }: Pick<CheckedRun, 'scheduler' | 'id'> & { serializer?: Serializer | undefined }) {
    this.id = id;
    // One that encrypts may never write the same twice.
    const sample = (): unknown => serializer && hashOfEncoded({ a: 1 }, serializer);
    const first = sample();
    if (first === sample()) this.serializer = serializer;
    const tasks = scheduler instanceof Set ? [...scheduler] : scheduler;
    if (!Array.isArray(tasks)) return;
    this.ofList = new Int32Array(tasks.length).map((_, at) => this.of(at, tasks[at]));
    this.list = this.ofList.reduce((sum, hash) => (sum + hash) | 0, 0);
  }

  of(number: number, task: unknown): number {
    if (number < this.ofList.length) return this.ofList[number] as number;
    try {
      return mix(number, hashOf(this.id?.(task) ?? task, 0, this.serializer));
    } catch {
      // Such a task fails in the pool, which says why.
      return 0;
    }
  }
}

/**
 * Returns 32 bits that are the same for equal data. The bytes of a serializer are not: they depend on the order of keys,
 * on which parts are one object, on the stack of an error, and on how V8 holds a text.
 */
function hashOf(value: unknown, depth: number, serializer?: Serializer, seen?: Map<object, number>): number {
  if (typeof value === 'string') return hashOfText(value);
  if (typeof value === 'number') return (value | 0) === value ? value : hashOfFloat(value);
  if (typeof value !== 'object' || value === null) return ~hashOfText(String(value));
  const known = depth > MAX_DEPTH ? 0 : seen?.get(value);
  if (known !== undefined) return known;
  // A cycle ends here.
  seen?.set(value, 0);
  const hash = hashOfObject(value, depth + 1, serializer, seen);
  seen?.set(value, hash);
  return hash;
}

function hashOfObject(value: object, depth: number, serializer?: Serializer, seen?: Map<object, number>): number {
  if (ArrayBuffer.isView(value)) return crc32(value as Uint8Array);
  let met = seen;
  const of = (part: unknown): number => {
    if (typeof part === 'object') met ??= new Map();
    return hashOf(part, depth, serializer, met);
  };
  if (Array.isArray(value)) return value.reduce((hash, part) => mix(hash, of(part)), value.length);
  let sum = 0;
  for (const key of Object.keys(value)) sum = (sum + mix(hashOfText(key), of(value[key as never]))) | 0;
  if (value.constructor === Object) return sum;
  if (types.isMap(value) || types.isSet(value)) for (const part of value) sum = (sum + mix(1, of(part))) | 0;
  else if (types.isAnyArrayBuffer(value)) return crc32(new Uint8Array(value));
  else if (types.isDate(value) || types.isBoxedPrimitive(value)) return of(value.valueOf());
  else if (types.isRegExp(value) || types.isNativeError(value)) return mix(sum, hashOfText(String(value)));
  else if (serializer && classNameOf(value)) return (sum + hashOfEncoded(value, serializer)) | 0;
  return sum;
}

/** An instance, such as a `URL`, may keep its data where only the serializer finds it. */
function hashOfEncoded(value: object, serializer: Serializer): number {
  try {
    return hashOf(encodeWith(serializer, value), 0);
  } catch {
    return 0;
  }
}

function hashOfText(text: string): number {
  if (text.length >= LONG_TEXT) return crc32(text);
  let hash = 0x811c_9dc5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x0100_0193);
  return hash | 0;
}

const float = new DataView(new ArrayBuffer(8));

function hashOfFloat(number: number): number {
  // NaN has many forms.
  if (Number.isNaN(number)) return -(2 ** 31);
  float.setFloat64(0, number);
  return mix(float.getInt32(0), float.getInt32(4));
}

const mix = (first: number, second: number): number => scramble(scramble(first + 0x9e37_79b9) ^ second);

/** Without this, differences could cancel out in a sum. */
function scramble(bits: number): number {
  const half = Math.imul(bits ^ (bits >>> 16), 0x85eb_ca6b);
  const whole = Math.imul(half ^ (half >>> 13), 0xc2b2_ae35);
  return whole ^ (whole >>> 16);
}
