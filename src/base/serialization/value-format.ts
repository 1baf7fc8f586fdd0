import type { CloneWarning } from './clone-warning.js';

/**
 * Serialized values. The array form also holds _natives_: parts that are left to the platform's structured clone,
 * because only it supports them (shared memory) or because it is faster (large buffers). In that form, short byte
 * sequences are sent as a string.
 */
export type Packed = Uint8Array | [bytes: Uint8Array | string, ...natives: unknown[]];

/** A port clones a short string in half the time of a typed array, so short messages have one character per byte. */
export type PackedMessage = Packed | string;

export const MAX_STRING_MESSAGE = 2048;

export const isPacked = (message: unknown): message is PackedMessage =>
  typeof message === 'string' || ArrayBuffer.isView(message) || Array.isArray(message);

/** Determines which values can be sent to the receiver. */
export interface CloneRules {
  readonly cloneWarning?: CloneWarning | undefined;
  /** Where the other end is, unless it is in this process. A journal gets a copy of what a view of shared memory shows. */
  readonly remote?: 'another process' | 'another machine' | 'a journal' | undefined;
}

/** The type tag that precedes each value. */
export const UNDEFINED = 0;
export const NULL = 1;
export const FALSE = 2;
export const TRUE = 3;
export const INTEGER = 4;
export const FLOAT = 5;
export const LATIN1 = 6;
export const UTF16 = 7;
export const BIGINT = 8;
/** A reference, by index, to an object that occurred earlier in this value. */
export const SEEN = 9;
export const NATIVE = 10;
export const DATE = 11;
export const BYTES = 12;
export const VIEW = 13;
/** This tag and the following container tags are followed by their members. */
export const RECORD = 14;
export const ARRAY = 15;
export const MAP = 16;
export const SET = 17;
/** A native error, and its cause. */
export const ERROR = 18;
/** A reference to the string that was last cached in a given slot in this message. */
export const SAME_TEXT = 19;

/** The writer and the reader both cache short strings in this many slots, because such strings often repeat. */
export const TEXT_SLOTS = 256;
/** @param at - the position of the string in the message. Caching does not pay off for very short messages. */
export const hasSlot = ({ length }: string, at: number): boolean => at > 128 && length > 0 && length <= 32;

export function slotOf(text: string): number {
  const { length } = text;
  const hash = 7 * text.charCodeAt(0) + 29 * text.charCodeAt(length >> 1) + 53 * text.charCodeAt(length - 1);
  return (hash + 3 * length) & (TEXT_SLOTS - 1);
}

/** Members beyond this depth are written after the value instead of inside it, which prevents a stack overflow. */
export const MAX_DEPTH = 100;

/** The class of a view is encoded as its index in this list. */
export const VIEWS: readonly string[] = [
  'Buffer',
  'DataView',
  'Uint8Array',
  'Int8Array',
  'Uint8ClampedArray',
  'Int16Array',
  'Uint16Array',
  'Int32Array',
  'Uint32Array',
  'Float16Array',
  'Float32Array',
  'Float64Array',
  'BigInt64Array',
  'BigUint64Array',
];

/** What is needed of `Buffer`, for users without the types of Node. */
interface BufferClass {
  from(buffer: ArrayBufferLike, byteOffset: number, length: number): NodeBytes;
  from(text: string, encoding: 'latin1'): Uint8Array;
  isBuffer(value: unknown): boolean;
}

export type NodeBytes = ArrayBufferView & {
  write(text: string, at: number, limit: number | 'latin1' | 'utf16le'): number;
  toString(encoding: 'latin1' | 'utf16le', from: number, to: number): string;
};

// These are undefined in browsers. An import would keep this file out of their bundles.
export const NodeBuffer: BufferClass | undefined = globalThis.process?.getBuiltinModule?.('buffer').Buffer;
const util = globalThis.process?.getBuiltinModule?.('util');
export const isProxy: ((value: object) => boolean) | undefined = util?.types.isProxy;

/** True if a long array surely has no properties beside its elements. Only `inspect` tells that without listing them all. */
export const hasOnlyIndexKeys = (array: readonly unknown[]): boolean =>
  util?.inspect(array, { maxArrayLength: 0, depth: 0, customInspect: false }) === `[ ... ${array.length} more items ]`;
