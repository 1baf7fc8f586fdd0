import { jsonLine } from './json-line.js';
import { fieldOf } from './task-reader.js';

/**
 * Returns the names by which the journal knows tasks again, in whatever order they come: the field, if one is given, or
 * the whole task. Of equal tasks, each one after the first has its number in its name.
 */
export function taskIdentity(field: string | undefined): (task: unknown) => string {
  if (field !== undefined) return (task) => textOf(fieldOf(task, field));
  const counts = new Map<string, number>();
  return (task) => {
    const text = textOf(task);
    const count = (counts.get(text) ?? 0) + 1;
    counts.set(text, count);
    return count === 1 ? text : `${text}\0${count}`;
  };
}

const textOf = (value: unknown): string => (typeof value === 'string' ? value : jsonLine(value));
