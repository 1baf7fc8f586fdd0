import { readJournal } from '../../../dist/node/journal.js';
import { nameIn } from './job.mjs';

/** Returns the names of the tasks that have an outcome in a journal. Each must have one, and it must be its result. */
export async function namesIn(path, job, violations) {
  const names = new Set();
  try {
    for await (const { task, status, results, history } of readJournal(path)) {
      if (names.has(task)) violations.push(`${task} has two outcomes`);
      names.add(task);
      const name = nameIn(results[0], job);
      if (status === 'failed') violations.push(`${task} is a dead letter: ${history.at(-1).error.message}`);
      else if (name !== task) violations.push(`${task} has the wrong result ${name}`);
    }
  } catch (error) {
    violations.push(`the journal cannot be read: ${error.message}`);
  }
  return names;
}
