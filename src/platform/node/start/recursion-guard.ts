import { realpathSync } from 'node:fs';
import { getEnvironmentData, isMainThread, threadId } from 'node:worker_threads';
import { OptionError } from '../../../base/errors/error-classes.js';
import { attempt } from '../attempt.js';
import { currentLoader } from '../loader/loader-mark.js';
import { HAS_STARTED, isStartedByPool, MARK } from '../pool-thread-mark.js';
import { workerProcess } from '../process/pipe-descriptors.js';

/** Whether this thread or process was started with this file. */
export function isOwnEntry(url: URL): boolean {
  const entry = currentLoader()?.url ?? process.argv[1];
  return url.protocol === 'file:' && !!entry && !!attempt(() => realpathSync(url) === realpathSync(entry));
}

const ENDLESS =
  'a worker starts workers from its own file, and each of them would do the same: move the solver to a file that opens no pool. ' +
  "isMainThread is true in a worker with isolation: 'process'";

/**
 * Ends a worker whose file starts workers from itself: while it is loaded, or at any time if it is the program too. Tasks
 * and `setup` of other worker files may do so.
 *
 * @throws OptionError: also as an uncaught error, so that the pool of this worker learns of it whatever the file catches
 */
export function checkNestingDepth(url: URL): void {
  if (isMainThread ? !workerProcess() : !isStartedByPool(getEnvironmentData(MARK), threadId)) return;
  if ((HAS_STARTED in process && !workerProcess()?.isProgram) || !isOwnEntry(url)) return;
  const error = new OptionError('worker', url.href, ENDLESS);
  process.nextTick(() => {
    throw error;
  });
  throw error;
}
