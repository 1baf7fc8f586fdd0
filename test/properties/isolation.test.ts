// SECURITY.md links to these tests. `addons/nats/remote/task-isolation.e2e.test.ts` repeats them for `remote`.
import { join } from 'node:path';
import { fileJournal, readJournal } from 'rearguard/journal';
import { describe, expect, it } from 'vitest';
import { folder } from '../support/journaled.js';
import {
  abortedTasksSeeNoNeighbour,
  builtInsStayUnchanged,
  expectCloneOf,
  failuresStayWithTheirTask,
  loggedFailuresAreSafe,
  openPool,
  resultsArriveAsClones,
  type Target,
} from './support/isolation-promises.js';

/** Gives each stream a new journal, and checks what it has stored. */
function withJournal(): Target {
  const home = folder();
  let streams = 0;
  const path = () => join(home, `${streams}.journal`);
  return {
    pool: openPool(),
    journal() {
      streams++;
      let tasks = 0;
      return fileJournal(path(), { id: () => tasks++, duplicateIds: 'error', replay: 'none' });
    },
    async afterStream(outcomes) {
      const statuses: string[] = [];
      for await (const record of readJournal(path())) {
        const at = Number(record.id);
        statuses[at] = record.status;
        if (record.status === 'done') expectCloneOf(outcomes[at]?.task.value, record.results[0]);
      }
      expect(statuses).toEqual(outcomes.map(({ status }) => status));
    },
  };
}

describe.each<[string, () => Target]>([
  ['on threads', () => ({ pool: openPool({ isolation: 'thread' }) })],
  ['on processes', () => ({ pool: openPool({ isolation: 'process' }) })],
  ['with a journal', withJournal],
])('%s', (_, open) => {
  it('a result arrives as structuredClone would copy it', () => resultsArriveAsClones(open));

  it('whatever a solver throws fails only its own task', () => failuresStayWithTheirTask(open));

  it('a logged failure shows no task and no control character', () => loggedFailuresAreSafe(open));

  it('a task that is aborted because another has failed cannot read that task', () => abortedTasksSeeNoNeighbour(open));

  it('no task, result or error runs as code or changes a built-in prototype', () => builtInsStayUnchanged(open));
});
