import type { CloneWarning } from './clone-warning.js';

/**
 * Values as bytes. A list also holds the _natives_: parts that only the structured clone of the platform can carry, such
 * as shared memory, or that it carries faster, such as large buffers. Beside them, a few bytes travel as a text.
 */
export type Packed = Uint8Array | [bytes: Uint8Array | string, ...natives: unknown[]];

/** A port clones a short string in half the time of a typed array, so short messages have one character per byte. */
export type PackedMessage = Packed | string;

export const MAX_STRING_MESSAGE = 2048;

export const isPacked = (message: unknown): message is PackedMessage =>
  typeof message === 'string' || ArrayBuffer.isView(message) || Array.isArray(message);

/** What may travel to the other end. */
export interface CloneRules {
  readonly cloneWarning?: CloneWarning | undefined;
  /** Where the other end is, unless it is in this process. A journal gets a copy of what a view of shared memory shows. */
  readonly remote?: 'another process' | 'another machine' | 'a journal' | undefined;
}

/** The byte before each value. */
export const UNDEFINED = 0;
export const NULL = 1;
export const FALSE = 2;
export const TRUE = 3;
export const INTEGER = 4;
export const FLOAT = 5;
export const LATIN1 = 6;
export const UTF16 = 7;
export const BIGINT = 8;
/** An object that this value has had before, by its number. */
export const SEEN = 9;
export const NATIVE = 10;
export const DATE = 11;
export const BYTES = 12;
export const VIEW = 13;
/** From here on, members follow. */
export const RECORD = 14;
export const ARRAY = 15;
export const MAP = 16;
export const SET = 17;
/** A native error, and its cause. */
export const ERROR = 18;
/** The text that had this slot last, in this message. */
export const SAME_TEXT = 19;

/** Writer and reader both put each short text into one of these slots. Names and types come again and again. */
export const TEXT_SLOTS = 256;
/** @param at - its position. A tiny message is not worth the slots. */
export const hasSlot = ({ length }: string, at: number): boolean => at > 128 && length > 0 && length <= 32;

export function slotOf(text: string): number {
  const { length } = text;
  const hash = 7 * text.charCodeAt(0) + 29 * text.charCodeAt(length >> 1) + 53 * text.charCodeAt(length - 1);
  return (hash + 3 * length) & (TEXT_SLOTS - 1);
}

/** Members below this depth follow after the value instead of inside it, so no value is too deep for a stack. */
export const MAX_DEPTH = 100;

/** The position in this list stands for the class of a view. */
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
export const hasNoNames = (array: readonly unknown[]): boolean =>
  util?.inspect(array, { maxArrayLength: 0, depth: 0, customInspect: false }) === `[ ... ${array.length} more items ]`;
