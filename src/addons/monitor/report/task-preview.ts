import { inspect } from 'node:util';

const MAX_TEXT_LENGTH = 200;

export const truncated = (text: string): string =>
  text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH)}…` : text;

const BRIEF = {
  breakLength: Number.POSITIVE_INFINITY,
  compact: true,
  customInspect: false,
  depth: 2,
  maxArrayLength: 10,
  maxStringLength: MAX_TEXT_LENGTH,
} as const;

/** Returns a short preview of a task, without traversing all of a large one. */
export const taskText = (task: unknown): string => truncated(typeof task === 'string' ? task : inspect(task, BRIEF));
