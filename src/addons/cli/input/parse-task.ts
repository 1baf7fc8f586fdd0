// Parses the JSON of a task, and finds the fields that flags name.

import { isatty } from 'node:tty';
import { isObject } from '../../../utils/is-object.js';
import { parseJson } from '../../task-json.js';

/** The fields that each task must have, as `--key`, `--priority` and `--id` name them. */
export interface TaskFields {
  readonly key?: string | undefined;
  readonly priority?: string | undefined;
  readonly id?: string | undefined;
}

/** Like `parseJson`, but an error quotes the text only if stderr is a terminal, because the text may hold secrets. */
export function parseSecretJson(text: string): unknown {
  try {
    return parseJson(text);
  } catch (thrown) {
    const error = thrown as Error;
    if (!isatty(2)) {
      error.message = error.message
        // The engines put an excerpt in double quotes. Their other messages give at most a position or one character.
        .replace(/^[^"]*".*/s, 'Unexpected token in JSON')
        .replace(/the number \S+ would become [^:]+/, 'a number would lose precision');
    }
    throw error;
  }
}

/** Returns the task. @throws Error: it lacks one of the fields. */
export function checkFields(task: unknown, { key, priority, id }: TaskFields): unknown {
  for (const field of [key, id]) {
    if (field !== undefined && fieldOf(task, field) === undefined) throw new Error(`the task has no field ${field}`);
  }
  if (priority !== undefined && !isNumeric(fieldOf(task, priority))) {
    throw new Error(`the field ${priority} of the task must be a number`);
  }
  return task;
}

/** The cells of a CSV file are strings, also once they have passed through a queue. */
const isNumeric = (value: unknown): boolean =>
  typeof value === 'string'
    ? value.trim() !== '' && Number.isFinite(Number(value))
    : typeof value === 'number' || typeof value === 'bigint';

/** Looks up a field. `user.id` matches a field with that exact name, or else `id` inside `user`. */
export function fieldOf(task: unknown, field: string): unknown {
  if (!isObject(task)) return undefined;
  if (Object.hasOwn(task, field)) return Reflect.get(task, field);
  const dot = field.indexOf('.');
  const outer = field.slice(0, dot);
  if (dot < 0 || !Object.hasOwn(task, outer)) return undefined;
  return fieldOf(Reflect.get(task, outer), field.slice(dot + 1));
}
