import { isAnyObservable } from './to-rxjs-observable.js';

/** The kinds of schedulers, apart from a function that makes one. */
export type SchedulerKind =
  'observable' | 'demand' | 'thread' | 'readable stream' | 'node readable' | 'async iterable' | 'iterable';

/** The kinds in words, for error messages. */
export const WANTED =
  'an iterable, an async iterable, a web or Node stream, an Observable, fromDemand(…) or fromThread(…)';

/** Determines the kind of a scheduler without reading from it; `undefined` if the value is not a scheduler. */
export function kindOf(given: unknown): SchedulerKind | undefined {
  // A string is iterable as well, but one task per letter is never intended.
  if (typeof given !== 'object' || given === null) return undefined;
  try {
    return kindOfObject(given);
  } catch {
    return undefined;
  }
}

/** Whether opening the scheduler has effects before any task is requested. */
export function isPushed(given: unknown): boolean {
  const kind = kindOf(given);
  return kind === 'observable' || kind === 'demand' || kind === 'thread';
}

/** Describes a value that is not a scheduler, with advice if the intention can be guessed. */
export function describeGiven(given: unknown): string {
  if (given === null || given === undefined) return String(given);
  if (typeof given === 'string')
    return 'a string, which would be a task for each letter: split it, or put it in an array';
  if (typeof given === 'function') return 'a function: call it';
  if (typeof given !== 'object') return `a ${typeof given}`;
  try {
    // Throws if a getter throws.
    kindOfObject(given);
    if (has(given, 'then')) return 'a promise: await it, or use an async generator';
    if (has(given, 'next'))
      return 'an iterator that is not iterable: give it a [Symbol.iterator] or [Symbol.asyncIterator] method that returns it';
    if (has(given, 'subscribe'))
      return 'an object with a subscribe method that does not say it is an Observable, with Symbol.observable: make one, new Observable((subscriber) => …)';
    if (has(given, 'pipe') && has(given, 'on'))
      return 'a Node stream that cannot be iterated over: give new Readable({ objectMode: true }).wrap(stream)';
    if (has(given, 'tasks')) return 'what exposeScheduler returned: give it to fromThread';
    const className: unknown = Object.getPrototypeOf(given)?.constructor?.name;
    return typeof className === 'string' && className !== 'Object' ? `an instance of ${className}` : 'a plain object';
  } catch {
    return 'an object that cannot be read';
  }
}

// The order matters: a Node stream is async iterable as well, and so is a web stream, but not in every browser.
function kindOfObject(given: object): SchedulerKind | undefined {
  if (isAnyObservable(given)) return 'observable';
  if (has(given, 'fromDemand')) return 'demand';
  if (Reflect.has(given, 'fromThread')) return 'thread';
  if (has(given, 'getReader')) return 'readable stream';
  if (has(given, Symbol.asyncIterator))
    return has(given, 'pipe') && has(given, 'destroy') && !has(given, 'handOverTicket')
      ? 'node readable'
      : 'async iterable';
  return has(given, Symbol.iterator) ? 'iterable' : undefined;
}

function has(given: object, method: string | symbol): boolean {
  return typeof Reflect.get(given, method) === 'function';
}
