// Describes values and errors for a message: briefly, without revealing a task, and safely for a terminal or a log.

import { isObject } from './is-object.js';
import { thrownInOrder } from './suppressed-errors.js';
import { tryOr } from './try-or.js';

/** Matches what a terminal acts on, other than tabs and line feeds, and what reorders the text around it. */
const CONTROLS = /(?![\t\n])[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;

/** A longer text is cut before it is escaped, because it could grow beyond what the engine can hold. */
const MAX_ESCAPED_LENGTH = 10_000_000;

/** Escapes control characters as JSON does, so that a task cannot control a terminal. Line breaks are kept. */
export const escapeControls = (text: string, maxLength: number = MAX_ESCAPED_LENGTH): string =>
  truncate(String(text), maxLength)
    .replaceAll('\r\n', '\n')
    .replace(CONTROLS, (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`);

/** Like `escapeControls`, and also escapes line breaks, so that a task cannot forge a line of a log. */
export const escapeLine = (text: string): string => escapeControls(text).replaceAll('\n', '\\n');

const MAX_THROWN_LENGTH = 200;

const MAX_VALUE_LENGTH = 60;

/** Returns the message of an error, unless that says nothing: the reason is then in other properties. */
export const reasonOf = (error: Error): string =>
  thrownInOrder(error).length > 1 ? describeThrown(error) : ownReason(error);

/** Some libraries leave the message of an error empty, and give a code or another error instead. */
function ownReason(error: Error & { code?: unknown; errors?: unknown[] }, depth = 3): string {
  const own = String(error.message || (error.code ?? ''));
  const inner = error.cause ?? error.errors?.[0];
  if (own || !inner || depth === 0) return own;
  return typeof inner === 'string' ? inner : ownReason(inner as Error, depth - 1);
}

/** Describes a thrown value in one line, even if it cannot be converted to a string. */
export const describeThrown = (thrown: unknown): string =>
  thrownInOrder(thrown).map(describeOne).join('; then its cleanup failed: ');

function describeOne(thrown: unknown): string {
  return tryOr(() => {
    if (isError(thrown)) return [thrown.name, ownReason(thrown)].filter(Boolean).join(': ');
    return isObject(thrown) ? describeObject(thrown) : String(thrown);
  }, 'a value that cannot be converted to a string');
}

/** The tag finds errors of other realms, and the prototype finds proxies. */
export const isError = (value: unknown): value is Error =>
  tryOr(() => value instanceof Error || / (Error|DOMException)]/.test(Object.prototype.toString.call(value)), false);

const isText = (value: unknown): value is string => typeof value === 'string' && value !== '';

/**
 * Describes a thrown object that is no error. If its `message` is text, it is described like an error: by its name and
 * its whole message, without its other fields, which may hold secrets. Otherwise, its first fields are shown.
 */
export function describeObject(thrown: { readonly name?: unknown; readonly message?: unknown }): string {
  if (ArrayBuffer.isView(thrown)) return describeType(thrown);
  if (isText(thrown.message)) return [tryOr(() => thrown.name, ''), thrown.message].filter(isText).join(': ');
  const isJson = Array.isArray(thrown) || 'toJSON' in thrown;
  const message = thrown.message ?? (isJson ? '' : tryOr(() => String(thrown).replace('[object Object]', ''), ''));
  const reason = typeof message === 'string' ? message : startOfJson(message, MAX_THROWN_LENGTH, [thrown]);
  const fields = startOfJson(thrown, MAX_THROWN_LENGTH, []) ?? '{}';
  return truncate(reason && fields === '{}' ? reason : `${reason ?? ''} ${fields}`.trim(), MAX_THROWN_LENGTH - 1);
}

/** Like `JSON.stringify`, but stops after `room` characters, and omits binary data, cycles and the outer `message`. */
function startOfJson(given: unknown, room: number, parents: readonly unknown[]): string | undefined {
  if (ArrayBuffer.isView(given) || parents.includes(given)) return undefined;
  const value = isError(given) ? String(given) : tryOr(() => Object(given).toJSON?.() ?? given, given);
  if (typeof value === 'bigint') return String(value);
  if (!isObject(value)) {
    return JSON.stringify(typeof value === 'string' ? value.slice(0, room) : value);
  }
  const isArray = Array.isArray(value);
  let text = '';
  for (const key of isArray ? value.keys() : Object.keys(value).filter((each) => parents[0] || each !== 'message')) {
    if (text.length >= room) break;
    const member = tryOr(() => startOfJson(value[key as never], room - text.length - 1, [...parents, given]));
    if (isArray) text += `,${member ?? null}`;
    else if (member) text += `,${JSON.stringify(key)}:${member}`;
  }
  return isArray ? `[${text.slice(1)}]` : `{${text.slice(1)}}`;
}

/** Describes a task, a result or a part of one for an error message, without revealing its content. */
export function describeType(value: unknown): string {
  if (typeof value === 'string' || typeof value === 'bigint' || Number.isFinite(value)) return `a ${typeof value}`;
  if (typeof value === 'function') return 'a function';
  if (!isObject(value)) return String(value);
  return tryOr(() => {
    if (Array.isArray(value)) return 'an array';
    const className = classNameOf(value);
    return className ? `an instance of ${className}` : 'an object';
  }, 'a value that cannot be read');
}

/**
 * Describes the value of an option for an error message: short and on one line. It never throws, whatever the value
 * does when it is read.
 */
export function describeValue(value: unknown): string {
  return tryOr(() => truncate(describe(value, 2), MAX_VALUE_LENGTH), 'a value that cannot be read');
}

/** The name of an object's class; undefined for a plain object, also one of another realm. */
export function classNameOf(value: object): string | undefined {
  const name: string | undefined = Object.getPrototypeOf(value)?.constructor?.name;
  return name && name !== 'Object' ? name : undefined;
}

function describe(value: unknown, depth: number): string {
  if (typeof value === 'string') return JSON.stringify(truncate(value, MAX_VALUE_LENGTH));
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value === 'function') return 'a function';
  if (!isObject(value)) return String(value);
  if (depth === 0) return '…';
  // Read enough members to fill the description, without traversing a huge collection.
  if (Array.isArray(value)) {
    return `[${value
      .slice(0, MAX_VALUE_LENGTH)
      .map((each) => describe(each, depth - 1))
      .join(', ')}]`;
  }
  const className = classNameOf(value);
  if (className) return `an instance of ${className}`;
  const members = Object.keys(value)
    .slice(0, MAX_VALUE_LENGTH)
    .map((name) => `${name}: ${describeMember(Reflect.get(value, name), depth - 1)}`);
  return members[0] ? `{ ${members.join(', ')} }` : '{}';
}

/** An object in place of an option may be a task, so its texts and numbers are not shown. */
const describeMember = (member: unknown, depth: number): string =>
  /^(string|number|bigint)$/.test(typeof member) || Array.isArray(member) ? '…' : describe(member, depth);

export const truncate = (text: string, length: number): string =>
  text.length > length ? `${text.slice(0, length)}…` : text;
