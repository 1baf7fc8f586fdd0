import { isAsyncIterable } from '../../base/interop/iterator-protocol.js';
import { isObservableLike } from '../../base/interop/observable-like.js';
import type { RunningTask } from '../task-context.js';
import { IteratorEmitter } from './iterator-emitter.js';
import { ObservableEmitter } from './observable-emitter.js';
import type { ResultEmitter } from './result-emitter.js';

export type SourceKind = 'iterator' | 'async iterable' | 'observable';

/** The members by which iterators, Node streams and web streams are recognized and closed. */
interface Source extends Partial<Iterable<unknown> & AsyncIterable<unknown>> {
  readonly next?: unknown;
  readonly write?: unknown;
  readonly pipe?: unknown;
  readonly destroy?: unknown;
  readonly cancel?: unknown;
}

/** Classifies a solver's return value. Single results, which include arrays, maps, sets and bytes, give undefined. */
export function sourceKindOf(result: unknown): SourceKind | undefined {
  if (typeof result !== 'object' || result === null || Array.isArray(result) || ArrayBuffer.isView(result))
    return undefined;
  const source: Source = result;
  try {
    if (isAsyncIterable(source)) return 'async iterable';
    if (typeof source.next === 'function' && typeof source[Symbol.iterator] === 'function') return 'iterator';
    return isObservableLike(source) ? 'observable' : undefined;
  } catch {
    // A getter threw. Cloning the result will report that.
    return undefined;
  }
}

/** @throws the error that the task fails with, if it was aborted or may not stream this source */
export function createEmitter(task: RunningTask, source: object, kind: SourceKind): ResultEmitter {
  try {
    assertCanStream(task, source, kind);
  } catch (error) {
    // The task already fails with a more useful error than any that closing could cause.
    discard(source, kind).catch(() => undefined);
    throw error;
  }
  return kind === 'observable'
    ? new ObservableEmitter(task, source)
    : new IteratorEmitter(task, source, kind === 'async iterable');
}

function assertCanStream(task: RunningTask, source: Source, kind: SourceKind): void {
  if (task.cancellation) throw task.cancellation.reason;
  // A duplex stream, such as a socket or an image of `sharp`, ends when its writer ends it, not with the task.
  if (kind === 'async iterable' && typeof source.write === 'function' && typeof source.pipe === 'function') {
    throw new TypeError(
      `the solver returned ${describe(source)}, which is a duplex stream: return its output as one value, or ` +
        'yield it from a generator',
    );
  }
  if (task.frame.credit === 0) {
    throw new TypeError(
      `the solver returned ${describe(source)}, which streams results, but this task can have only one: return ` +
        'an array instead. Streaming results are not supported with remote(), with a journal plus withPayload or ' +
        'onOutcome, or with onOutcome but no processResult. In place of run() on a local pool, use solveWith()',
    );
  }
}

/** Closes a source without reading it. Streams and iterators may hold resources even before the first read. */
async function discard(source: Source, kind: SourceKind): Promise<void> {
  if (kind === 'observable') return;
  const close = source.destroy ?? source.cancel;
  if (kind === 'iterator') source[Symbol.iterator]?.().return?.();
  else if (typeof close === 'function') await close.call(source);
  else if (typeof source.next === 'function') await source[Symbol.asyncIterator]?.().return?.();
}

/** Returns the class of a value with its article, such as `a Generator`. */
function describe(source: object): string {
  // Each generator function has its own prototype, without a named constructor, so the tag comes first.
  const tag = Object.prototype.toString.call(source).slice(8, -1);
  const name: unknown = tag === 'Object' ? source.constructor?.name : tag;
  if (typeof name !== 'string' || name === '' || name === 'Object') return 'an iterable object';
  return `${/^[AEIOU]/.test(name) ? 'an' : 'a'} ${name}`;
}
