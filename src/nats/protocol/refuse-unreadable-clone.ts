import { cannotClone } from '../../wire/clone-fault.js';

/** With its default stack, V8 writes objects up to about 3,000 levels deep, but reads only about 1,900. */
const MAX_DEPTH = 1_500;
/** Levels of the message around a task or result. */
const ENVELOPE_DEPTH = 10;

/**
 * Refuses a value that V8 has written without an error, but could not read again. The receiver could not tell which
 * task of a message is to blame.
 *
 * @param cloneBytes - size of its clone
 * @throws DOMException: `DataCloneError` for compiled code, which V8 leaves out. RangeError: it is nested too deeply.
 */
export function refuseUnreadableClone(value: unknown, cloneBytes: number): void {
  // Most values are trees, and to remember their objects would take longer than to clone them. A tree has fewer members than its clone has bytes.
  if (new Walk(cloneBytes).fits(value, 0) || new Walk(Number.POSITIVE_INFINITY, new Set()).fits(value, 0)) return;
  throw new RangeError(`more than ${MAX_DEPTH} levels of nesting cannot be sent to another machine: send a flat list`);
}

class Walk {
  private stepsLeft: number;
  private readonly seen: Set<object> | undefined;

  constructor(steps: number, seen?: Set<object>) {
    this.stepsLeft = steps;
    this.seen = seen;
  }

  /** Returns false if the value is too deep, or has too many members. */
  fits(value: unknown, depth: number): boolean {
    if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value) || this.seen?.has(value)) return true;
    if (depth >= MAX_DEPTH + ENVELOPE_DEPTH) return false;
    this.seen?.add(value);
    const members = this.membersOf(value);
    this.stepsLeft -= members.length;
    if (this.stepsLeft < 0) return false;
    for (const member of members) if (!this.fits(member, depth + 1)) return false;
    return true;
  }

  private membersOf(value: object): readonly unknown[] {
    // The gaps of a sparse array use up the steps.
    if (Array.isArray(value)) return this.seen ? Object.values(value) : value;
    if ((value as Record<symbol, unknown>)[Symbol.toStringTag] === 'WebAssembly.Module')
      throw cannotClone('a WebAssembly.Module cannot be sent to another machine: compile it there');
    if (value instanceof Map) return [...value].flat();
    if (value instanceof Set) return [...value];
    return value instanceof Error ? [value.cause] : Object.values(value);
  }
}
