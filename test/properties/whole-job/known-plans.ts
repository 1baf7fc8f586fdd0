// The shrunk plans that have found a fault, in the product or in the oracle. A short run of the property would miss most.
import type { Sketch } from './sketch.js';

export const KNOWN_PLANS: Record<string, Sketch> = {
  'Ctrl-C drops tasks that wait in the journal, after the input has ended': {
    source: 'Node stream',
    options: { journal: { id: true, replay: 'none', duplicateIds: 'redelivered' }, ordered: true, onOutcome: true },
    input: ['4', '4', '0b'],
    pages: { 4: { ms: 7 } },
    earlierRuns: [{ stop: { how: 'Ctrl-C', on: 'read', afterMs: 0 } }],
  },
  'Ctrl-C drops a message that waits for its first delivery': {
    options: { journal: { id: true, replay: 'results', duplicateIds: 'redelivered' }, onOutcome: true },
    input: ['5', '2', '2'],
    pages: { 2: { ms: 30 } },
    earlierRuns: [{ stop: { how: 'Ctrl-C' } }],
  },
  'a stop comes before a Subject has repeated its tasks, in another order': {
    source: 'Subject',
    options: { journal: { id: true, replay: 'results' }, ordered: true },
    input: ['4', '5b'],
    earlierRuns: [{}, { stop: { how: 'cancel', on: 'read' }, isReversed: true }],
  },
  'drain() comes while a message waits for its first delivery': {
    source: 'from',
    options: { journal: { id: true, replay: 'results', duplicateIds: 'redelivered' } },
    input: ['0', '0'],
    earlierRuns: [{ stop: { how: 'drain', on: 'solve' } }],
  },
  'a retry regroups the rows of stored batches': {
    options: { journal: { id: true, replay: 'results', retryFailed: 'in every run' } },
    input: ['0', '2', '3b', '5b', '0b'],
    batch: { count: 3 },
    earlierRuns: [{ isReversed: true }],
  },
  'the removal of a failed row regroups the later ones': {
    options: { journal: { id: true, replay: 'results' }, deadLetters: true },
    input: ['1', '2b', '2', '5b'],
    batch: { count: 3 },
    mend: { page: 1, how: 'removed', from: 1 },
    pages: { 1: { fails: 'always' } },
  },
  'with skipChangedTasks, the rows of a stored batch are regrouped': {
    options: { journal: { id: true, replay: 'results', skipChangedTasks: true } },
    input: ['4', '0'],
    batch: { count: 4, time: 5 },
    earlierRuns: [{ isReversed: true }],
  },
  'with skipChangedTasks, a batch is shorter than the stored one': {
    options: { journal: { id: true, replay: 'results', skipChangedTasks: true }, outcomes: true },
    input: ['4', '5', '4b', '2', '1'],
    batch: { count: 4, time: 5 },
    earlierRuns: [{ isReversed: true }],
  },
  'another task takes the value of a retried failure': {
    options: { journal: { id: true, replay: 'none', retryFailed: 'in every run' }, distinct: true, deadLetters: true },
    input: ['5b', '5'],
    pages: { 5: { fails: 'always' } },
    earlierRuns: [{ isReversed: true }],
  },
  'a stop that cancels comes while a row is on its way to the pool': {
    source: 'pullFrom, map',
    isInFunction: true,
    options: { journal: { replay: 'results' } },
    input: ['0', '0'],
    earlierRuns: [{ stop: { how: 'cancel', on: 'read', skip: 1 } }],
  },
  'drain() comes while a journal without ids reads a pool': {
    source: 'pool',
    options: { journal: { replay: 'none' } },
    input: ['1', '5', '3', '4'],
    isInFunction: true,
    earlierRuns: [{ stop: { how: 'drain' } }],
  },
  'a failed task is corrected, and pushed after its failure was replayed': {
    source: 'from',
    options: { journal: { id: true, replay: 'results', duplicateIds: 'skip' }, onOutcome: true },
    input: ['5', '0'],
    mend: { page: 0, how: 'corrected', from: 1 },
    pages: { 0: { fails: 'always' } },
  },
  'the copy of a failed message runs again, after a later task with its key': {
    options: {
      journal: { id: true, replay: 'none', retryFailed: 'in the last run', duplicateIds: 'redelivered' },
      key: true,
      deadLetters: true,
    },
    input: ['5b', '1', '1', '4'],
    pages: { 1: { fails: 'always' } },
  },
  'a failed task is removed': {
    options: { journal: { id: true, replay: 'results' }, deadLetters: true },
    input: ['0', '3'],
    mend: { page: 0, how: 'removed', from: 1 },
    pages: { 0: { fails: 'always' } },
  },
  'an unsaved batch is regrouped': {
    options: { journal: { id: true, replay: 'none' }, ordered: true },
    input: ['0', '2', '0b', '4b', '4', '5'],
    batch: { count: 4, time: 5 },
    earlierRuns: [{ isReversed: true }],
  },
};
