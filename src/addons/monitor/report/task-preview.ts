import { inspect } from 'node:util';

const MOST_TEXT = 200;

export const truncated = (text: string): string => (text.length > MOST_TEXT ? `${text.slice(0, MOST_TEXT)}…` : text);

const BRIEF = {
  breakLength: Number.POSITIVE_INFINITY,
  compact: true,
  customInspect: false,
  depth: 2,
  maxArrayLength: 10,
  maxStringLength: MOST_TEXT,
} as const;

/** Returns a short preview of a task, without traversing all of a large one. */
export const taskText = (task: unknown): string => truncated(typeof task === 'string' ? task : inspect(task, BRIEF));
