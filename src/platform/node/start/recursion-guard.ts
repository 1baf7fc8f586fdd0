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

const RECURSION_MESSAGE =
  'a worker starts workers from its own file, which would recurse forever: move the solver to a file ' +
  'that does not create a pool. ' +
  "isMainThread is true in a worker with isolation: 'process'";

/**
 * Prevents a worker from recursively starting workers from its own file. That is an error while the file loads, or at
 * any time if the file is also the main program. Otherwise it is allowed in tasks and in `setup`.
 *
 * @throws OptionError: also as an uncaught error, so that the pool of this worker learns of it whatever the file
 *   catches
 */
export function checkNestingDepth(url: URL): void {
  if (isMainThread ? !workerProcess() : !isStartedByPool(getEnvironmentData(MARK), threadId)) return;
  if ((HAS_STARTED in process && !workerProcess()?.isProgram) || !isOwnEntry(url)) return;
  const error = new OptionError('worker', url.href, RECURSION_MESSAGE);
  process.nextTick(() => {
    throw error;
  });
  throw error;
}
