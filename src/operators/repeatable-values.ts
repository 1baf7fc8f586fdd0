// Whether `mapAsync` may pass a value to another attempt. Unlike a pool, it does not copy values, so that attempt would
// miss whatever the one before has read from a stream. Values are examined only after an attempt has failed.

import { isPlain, objectTagOf, ownValue } from '../base/serialization/object-graph.js';
import { isObject } from '../utils/is-object.js';
import { isRxObservable } from '../utils/observables.js';
import { hasMethod } from '../utils/properties.js';
import { tryOr } from '../utils/try-or.js';

const USED_UP =
  'the next attempt would get an iterator or a stream that may have been read. Open it inside the callback, and ' +
  'leave it out of the value';
const FAILED_RESPONSE = 'its value is or holds the response to a failed request. Make the request inside the callback';
const OBSERVABLE = 'its value is an Observable. If that is a group or a window, apply mapAsync to the values in it';

/**
 * Returns why a failed call must not be repeated with this value and what to do instead, or undefined if it may be.
 *
 * @param isRefused - whether it has thrown a `RetryAfterError`, which repeats a call unasked and without a limit
 */
export function whyNotRepeatable(value: unknown, isRefused: boolean): string | undefined {
  if (!isObject(value)) return undefined;
  const properties = tryOr(() => propertiesOf(value), []);
  const parts = [value, ...properties.filter((part) => !passes(isConnection, part))];
  if (passes(isIterator, value) || passes(isOlderStream, value)) return USED_UP;
  if (parts.some((part) => passes(isReadStream, part))) return USED_UP;
  if (!isRefused) return undefined;
  if (parts.some((part) => passes(isFailedResponse, part))) return FAILED_RESPONSE;
  // The option `retry` does repeat an Observable, because a cold one starts again.
  return isRxObservable(value) ? OBSERVABLE : undefined;
}

/** An object that may be a stream of Node, an HTTP message or a `Response`. */
interface Candidate {
  readonly readableDidRead?: boolean;
  readonly readableFlowing?: boolean | null;
  readonly destroyed?: boolean;
  readonly method?: string | null;
  readonly statusCode?: number | null;
  readonly ok?: boolean;
  readonly bodyUsed?: boolean;
  readonly body?: { readonly locked: boolean };
}

/** An object that throws when it is examined, as a strict proxy does, fails the test. */
const passes = (test: (value: Candidate) => boolean, value: object): boolean => tryOr(() => test(value), false);

/**
 * Returns the objects in an array or a plain object. Instances of classes, such as the response of an HTTP client, often
 * keep a stream that only they have read. Getters are not run, because one may open a new stream.
 */
function propertiesOf(value: object): object[] {
  if (Array.isArray(value)) return value.filter(isObject);
  if (!isPlain(value)) return [];
  return Object.keys(value)
    .map((key) => ownValue(value, key))
    .filter(isObject);
}

/** A socket or a server's request, as in `{ req, res, body }`. It has usually been read before the call, by others. */
const isConnection = (value: Candidate): boolean =>
  'remoteAddress' in value || ('httpVersion' in value && typeof value.method === 'string');

/** `next` alone would also match a message of JetStream or a selection of cheerio. Built-in iterators lack `return`. */
const isIterator = (value: object): boolean =>
  hasMethod(value, 'next') && (hasMethod(value, 'return') || objectTagOf(value).endsWith('Iterator'));

/** A stream that does not tell whether it has been read, as of readable-stream 3. In a property, it may be a logger. */
const isOlderStream = (value: Candidate): boolean =>
  hasMethod(value, 'pipe') && 'readable' in value && value.readableDidRead === undefined;

function isReadStream(value: Candidate): boolean {
  // A stream of Node is also lost if a reader is waiting for its first chunk, or if `pipeline` has destroyed it.
  if (value.readableDidRead === false) return value.readableFlowing !== null || value.destroyed === true;
  if (value.readableDidRead === true) return !isCollectedResponse(value);
  // After `json()` or `text()`, a body stays locked, so a second reader gets an error and not an empty stream.
  if (value.bodyUsed === true) return value.body?.locked === false;
  // A stream of the web does not tell whether it has been read.
  return hasMethod(value, 'getReader') && 'locked' in value;
}

/** Clients such as got read a response themselves, and put what they have read on that stream as its `body`. */
const isCollectedResponse = (value: Candidate): boolean =>
  typeof value.statusCode === 'number' && Object.hasOwn(value, 'body');

const isFailedResponse = (value: Candidate): boolean => 'bodyUsed' in value && value.ok === false;
