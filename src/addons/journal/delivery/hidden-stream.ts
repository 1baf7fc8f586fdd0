import { warnOnce } from '../../../platform/node/process-warnings.js';

/** The frames of `pipeline` and `Readable.from` that read an iterator into a buffer. */
const READS_INTO_BUFFER = /^ +at (?!async )(pumpTo\w+ \(node:internal|.*node:internal\/streams\/from)/m;

const MESSAGE =
  'A Node stream reads the results of a job through an iterator. A journal or a queue cannot see when it has written them, so a kill loses what its buffer holds. Give it the stream of the pool itself: pipeline(pool.iterate(tasks, options), destination), with a Transform in place of a generator.';

/** Call it when a result was taken. An iterator is not told who reads it, so only the stack can show that. */
export function warnOfHiddenStream(): void {
  if (READS_INTO_BUFFER.test(new Error().stack ?? '')) warnOnce('REARGUARD_HIDDEN_STREAM', () => MESSAGE);
}
