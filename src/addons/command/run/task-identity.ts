import { NameSet, SEEN } from '../../journal/known-tasks.js';
import { jsonLine } from './json-line.js';
import { fieldOf } from './task-reader.js';

/**
 * Returns the names by which the journal knows tasks again, in whatever order they come: the field, if one is given, or
 * the whole task. Of equal tasks, each one after the first has its number in its name.
 */
export function taskIdentity(field: string | undefined): (task: unknown) => string {
  if (field !== undefined) return (task) => textOf(fieldOf(task, field));
  const encoder = new TextEncoder();
  const seen = new NameSet();
  /** How often a task has come that is not the first of its kind. */
  const repeated = new Map<string, number>();
  return (task) => {
    const text = textOf(task);
    const bytes = encoder.encode(text);
    if (seen.see(bytes, bytes.length) !== SEEN) return text;
    const count = (repeated.get(text) ?? 1) + 1;
    repeated.set(text, count);
    return `${text}\0${count}`;
  };
}

const textOf = (value: unknown): string => (typeof value === 'string' ? value : jsonLine(value));
