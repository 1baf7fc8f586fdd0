/**
 * Checkpoints in SQLite: a job resumes after its process was killed. It needs the package `@photostructure/sqlite`.
 *
 * @module rearguard/journal
 * @group Reference
 */

export { type FileJournal, type FileJournalOptions, fileJournal } from './addons/journal/file-journal.js';
export { JournalError } from './addons/journal/journal-error.js';
export {
  type JournalContent,
  type JournalRecord,
  type JournalSummary,
  readJournal,
} from './addons/journal/read-journal.js';
export { RearguardError } from './base/errors/error-classes.js';
export type { Journal } from './base/types/journal.js';
export type { FailedAttempt } from './base/types/outcome.js';
export type { Percentiles } from './base/types/pool-status.js';
