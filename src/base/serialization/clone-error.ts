// Creates the `DataCloneError` for a value that cannot be sent, with the path to the part that is at fault.

import { SERVER } from '#server';
import { isObject } from '../../utils/is-object.js';
import { membersWithSteps } from './clone-checks.js';
import { describeClass } from './object-graph.js';
import { isExternal, isProxy } from './value-format.js';

/** The name of the checked value, with which a path begins: `task`, `result` … */
export type CloneRoot = string;

/**
 * Errors created here keep a function under this key, which rebuilds the message for a value that contains the
 * uncloneable part.
 */
const DESCRIBE = Symbol('describe');

type Describe = (root: CloneRoot, value: unknown) => string;

/** Longer paths are abbreviated in the middle. */
const MAX_STEPS = 12;

/** Creates the error for a part of a value that cannot be cloned. `reason` completes "a function, which …". */
export function notCloneable(part: unknown, reason = 'cannot be cloned', cause?: unknown): DOMException {
  const what = typeof part === 'object' ? describeObject(part as object) : `a ${typeof part}`;
  return dataCloneError(`${what} ${reason}`, cause, (root, value) => {
    const path = pathTo(part, value);
    return path === undefined ? `${root} holds ${what}, which ${reason}` : `${root}${path} is ${what}, which ${reason}`;
  });
}

/**
 * Adds the path from `root` on to an error about a value that could not be sent. Returns `thrown` itself if it is not
 * about cloning.
 */
export function cloneError(root: CloneRoot, value: unknown, thrown: unknown): unknown {
  const { [DESCRIBE]: describe, name, message, cause } = Object(thrown) as Error & { [DESCRIBE]?: Describe };
  if (describe) return dataCloneError(describe(root, value), cause);
  // The platform's own error does not say which value it is about. One with a `cause` was made here, and already does.
  const isFromPlatform = name === 'DataCloneError' && !Object.hasOwn(thrown as object, 'cause');
  return isFromPlatform ? dataCloneError(`${root} cannot be cloned: ${message}`, thrown) : thrown;
}

function dataCloneError(message: string, cause: unknown, describe?: Describe): DOMException {
  return Object.defineProperties(new DOMException(message, 'DataCloneError'), {
    // Set even if undefined: `cloneError` recognizes errors made here by their own `cause`.
    cause: { value: cause, configurable: true, writable: true },
    [DESCRIBE]: { value: describe },
  });
}

function describeObject(part: object): string {
  if (SERVER && isExternal(part)) return 'a native handle';
  if (SERVER && JSON.isRawJSON(part)) return 'a value of JSON.rawJSON';
  return isProxy?.(part) ? 'a Proxy' : describeClass(part);
}

interface Path {
  readonly step: string;
  readonly parent: Path | undefined;
}

/** Finds the shortest path to a part. It calls no getters, so it finds none behind them. */
function pathTo(part: unknown, root: unknown): string | undefined {
  const paths = new Map<unknown, Path | undefined>([[root, undefined]]);
  // The map grows during this loop.
  for (const [value, parent] of paths) {
    if (value === part) return showPath(parent);
    if (!isObject(value) || isProxy?.(value)) continue;
    for (const [step, member] of membersWithSteps(value)) {
      if ((member === part || typeof member === 'object') && !paths.has(member)) paths.set(member, { step, parent });
    }
  }
  return undefined;
}

function showPath(end: Path | undefined): string {
  const steps: string[] = [];
  for (let path = end; path; path = path.parent) steps.push(path.step);
  if (steps.length > MAX_STEPS) steps.splice(MAX_STEPS / 2, steps.length - MAX_STEPS, '…');
  return steps.reverse().join('');
}
