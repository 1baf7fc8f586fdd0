import type { Task } from '../../../base/contract/task.js';
import { cloneError } from '../../../base/serialization/clone-error.js';
import type { Serializer } from '../../../base/serialization/serializer.js';
import { toText } from './value-text.js';

/** A record is read as one string, and V8 has none above 536 MB. The rest is room for what `isSmall`, and for the id. */
const MAX_BYTES = 500e6;

const tooLarge = (): Error =>
  new RangeError(`a journal stores at most ${MAX_BYTES / 1e6} MB for one task: write large results to files`);

/** Returns the size of a record with one more text. @throws RangeError: it could not be read again */
export function sizeWith(size: number, text: string): number {
  const sum = size + Buffer.byteLength(text) + 1;
  if (sum <= MAX_BYTES) return sum;
  throw tooLarge();
}

/** A small record has at most so many fields, and so many characters in each. */
const FEW = 32;
const SHORT = 1000;

/** Whether a value can surely be stored, and in 12 MB. Tiny tasks would be slowed down by keeping their texts. */
function isSmall(value: unknown, depth = 0): boolean {
  if (typeof value === 'string') return value.length < (depth === 0 ? 2e6 : SHORT);
  if (typeof value !== 'object') return typeof value === 'number' || typeof value === 'boolean' || value === undefined;
  if (value === null) return true;
  if (depth === 2 || Object.getPrototypeOf(value) !== Object.prototype) return false;
  let count = 0;
  for (const key in value) {
    if (++count > FEW || key.length > SHORT || !isSmall(value[key as never], depth + 1)) return false;
  }
  return true;
}

/** Finds out whether an outcome can be stored before it counts, and keeps the texts until the record is written. */
export class OutcomeTexts {
  private readonly texts = new WeakMap<object, string>();
  /** Size of the results so far, of tasks that give several. */
  private readonly sizes = new WeakMap<Task, number>();
  private readonly serializer: Serializer | undefined;

  constructor(serializer?: Serializer) {
    this.serializer = serializer;
  }

  /** See `ResultSink.check`. `value` is what is stored of the task. */
  check(task: Task, value: unknown, result: unknown, children: readonly unknown[] | undefined, isPart: boolean): void {
    if (!isPart && !children && isSmall(result) && isSmall(value)) return;
    let size = this.sizes.get(task) ?? 0;
    if (isPart) return void this.sizes.set(task, this.add(size, 'result', result));
    if (!isSmall(value)) size = this.add(size, 'task', value);
    if (!isSmall(result)) size = this.add(size, 'result', result);
    if (children) for (const child of children) size = this.add(size, 'child task', child);
  }

  /** Returns the text of a value that was checked, and forgets it. */
  take(value: unknown): string {
    const text = typeof value === 'object' && value !== null ? this.texts.get(value) : undefined;
    if (text === undefined) return toText(value, this.serializer);
    this.texts.delete(value as object);
    return text;
  }

  private add(size: number, root: string, value: unknown): number {
    try {
      const text = toText(value, this.serializer);
      if (typeof value === 'object' && value !== null) this.texts.set(value, text);
      return sizeWith(size, text);
    } catch (thrown) {
      const { code, message } = Object(thrown) as NodeJS.ErrnoException;
      const isTooLong = code === 'ERR_STRING_TOO_LONG' || message === 'Invalid string length';
      throw isTooLong ? tooLarge() : cloneError(root, value, thrown);
    }
  }
}
