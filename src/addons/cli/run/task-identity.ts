import { Database } from '../../journal/storage/database.js';
import { jsonLine } from './json-line.js';
import { fieldOf } from './task-reader.js';

/**
 * Returns the function that gives a task its id in the journal: the field, if one is given, or else the whole task.
 * Equal tasks are numbered, so ids do not depend on the order of the input.
 */
export function taskIdentity(field: string | undefined): (task: unknown) => string {
  if (field !== undefined) return (task) => textOf(fieldOf(task, field));
  const countOccurrence = createCounter();
  return (task) => {
    const text = textOf(task);
    const count = countOccurrence(text);
    return count === 1 ? text : `${text}\0${count}`;
  };
}

/** Counts strings in a temporary database, because the input may not fit in memory. It disappears with the process. */
function createCounter(): (text: string) => number {
  const database = new Database('');
  database.exec(`
    PRAGMA db.journal_mode = OFF;
    CREATE TABLE db.seen (key TEXT PRIMARY KEY, count INTEGER) WITHOUT ROWID;
    BEGIN`);
  return (text) => {
    // This escapes NUL characters and lone surrogates, which SQL text does not preserve.
    const key = JSON.stringify(text);
    if (database.run('INSERT OR IGNORE INTO seen VALUES (?, 1)', key) > 0) return 1;
    return database.value('UPDATE seen SET count = count + 1 WHERE key = ? RETURNING count', key);
  };
}

const textOf = (value: unknown): string => (typeof value === 'string' ? value : jsonLine(value));
