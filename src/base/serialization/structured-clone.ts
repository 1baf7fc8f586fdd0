// Prepares values for the structured clone of browsers. They are left as they are, except where it would copy too much.

import { DEVELOPMENT } from '#development';
import type { Wrapped } from '../interop/transfer-descriptor.js';
import type { TransferList } from '../types/transfer-list.js';
import { binaryBytes } from './byte-size.js';
import { type CloneRoot, notCloneable, cloneError as withPath } from './clone-error.js';
import { mediaIn, membersOf, scan, substitute } from './object-graph.js';
import { encodeWith, type Serializer } from './serializer.js';
import type { CloneRules } from './value-format.js';

declare class ImageData {
  constructor(data: ArrayBufferView, width: number, height: number, settings: object);
  readonly data: ArrayBufferView;
  readonly width: number;
  readonly height: number;
  readonly colorSpace: string;
  readonly pixelFormat: string;
}

type ImageArguments = ConstructorParameters<typeof ImageData>;

/** A value that is ready to be posted, its size, and the placeholders in it that stand for an `ImageData`. */
export type Prepared = [value: unknown, bytes: number, ...images: ImageArguments[]];

export const isPacked = (message: unknown): message is Prepared => Array.isArray(message);

/** Prepares a value. It is not copied yet, so it must be posted before user code runs. */
export function pack(value: unknown, transferred: TransferList = []): Prepared {
  const { objects, bytes } = scan(value);
  const replacements = trimViews(objects, transferred);
  const images: ImageArguments[] = [];
  for (const image of transferred.length > 0 ? objects : []) {
    // Chromium and WebKit copy the pixels of an `ImageData` even if its buffer is transferred.
    if (!(image instanceof ImageData && transferred.includes(image.data.buffer))) continue;
    const { data, width, height, colorSpace, pixelFormat } = image;
    images.push([data, width, height, { colorSpace, pixelFormat }]);
    replacements.set(image, images.at(-1));
  }
  return [substitute(value, replacements), bytes, ...images];
}

export function unpack(message: unknown): unknown {
  const [value, , ...images] = message as Prepared;
  return substitute(value, new Map(images.map((image) => [image, new ImageData(...image)])));
}

/** Copies the views that would otherwise take a larger buffer along, such as a whole file or a WebAssembly heap. */
function trimViews(objects: Set<object>, transferred: TransferList): Map<unknown, unknown> {
  const views = [...objects].filter(ArrayBuffer.isView);
  const viewed = new Map<object, number>();
  for (const { buffer, byteLength } of views) viewed.set(buffer, (viewed.get(buffer) ?? 0) + byteLength);
  const copies = new Map<unknown, unknown>();
  for (const view of views) {
    const { buffer, byteOffset, byteLength } = view;
    // A buffer that cannot be transferred, as that of WebAssembly, would be copied whole. Shared memory has no size.
    const threshold = (binaryBytes(buffer) as number) / (transferred.includes(buffer) ? 2 : 1);
    if (objects.has(buffer) || (viewed.get(buffer) as number) >= threshold) continue;
    const View = Reflect.get(globalThis, Reflect.get(view, Symbol.toStringTag));
    copies.set(view, new View(buffer.slice(byteOffset, byteOffset + byteLength)));
  }
  return copies;
}

/** Returns what would arrive if a value were sent now. The caller must `discard` the copy, unless a user gets it. */
export function snapshot(root: CloneRoot, input: unknown, rules: CloneRules, serializer?: Serializer): unknown {
  return snapshotWithTransfer(root, encodeWith(serializer, input), rules).value;
}

/** Like `snapshot`, but takes over the `transferred` objects. Returns the copy with the objects to transfer when it is sent. */
export function snapshotWithTransfer(
  root: CloneRoot,
  input: unknown,
  rules: CloneRules,
  transferred: TransferList = [],
): Wrapped {
  try {
    if (DEVELOPMENT) rules.cloneWarning?.check(root, input, transferred);
    const [message, taken] = structuredClone([pack(input, transferred), transferred] as const, {
      transfer: transferred as never,
    });
    const value = unpack(message);
    return { value, list: [...taken, ...mediaIn(value)] };
  } catch (thrown) {
    throw cloneError(root, input, thrown);
  }
}

/** Closes the media in a value that no user code will see. A camera or a decoder stalls while its frames are open. */
export function discard(value: unknown): void {
  try {
    for (const media of mediaIn(value)) media.close();
  } catch {
    // A serializer has decoded the value into an object with a getter that throws.
  }
}

export const sizeOf = (value: unknown): number => scan(value).bytes;

/** In development, adds the path to the error about a value that could not be sent. */
export function cloneError(root: CloneRoot, value: unknown, thrown: unknown): unknown {
  if (!DEVELOPMENT || !(thrown instanceof DOMException)) return thrown;
  const culprit = findUncloneable(value);
  return withPath(root, value, culprit ? notCloneable(culprit, undefined, thrown) : thrown);
}

/** Finds a function or a symbol. For other values, the message of the browser names the class. */
function findUncloneable(value: unknown): unknown {
  try {
    return [...scan([value]).objects]
      .flatMap((object) => (binaryBytes(object) === undefined ? membersOf(object) : []))
      .find((member) => typeof member === 'function' || typeof member === 'symbol');
  } catch {
    // A getter throws, so its error is already the best description.
    return undefined;
  }
}
