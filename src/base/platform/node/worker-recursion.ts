// Stops workers that would start workers without end, because each of them opens a pool as part of its own startup.

import { realpathSync } from 'node:fs';
import { getEnvironmentData } from 'node:worker_threads';
import { OptionError } from '../../../errors.js';
import { tryOr } from '../../../utils/try-or.js';
import { currentLoader } from './load-request.js';
import { ANCESTORS, HAS_WORK, isPoolWorker, workerProcess } from './marks.js';

const RECURSION_MESSAGE =
  'a worker starts workers from its own file, directly or through another worker, which would recurse forever: ' +
  'move the pool out of the worker file and its setup, or create it while a task runs. ' +
  "Do not rely on isMainThread, which is true in a worker with isolation: 'process'";

/**
 * Checks that this thread may start a worker. What a worker does before its first task, each new worker does as well,
 * so no file may occur twice in a `startupChain`. A worker process that runs the main program may never start its own
 * file, because it takes itself for the main thread.
 *
 * @param file - undefined for a factory. Its worker finds the repetition when it starts a worker in turn.
 * @throws OptionError: also as an uncaught error, so that the pool of this worker learns of it whatever the file
 *   catches
 */
export function checkRecursion(file: URL | undefined): void {
  const chain = [...startupChain(), file && identify(file)];
  const repeated = chain.find((each, at) => chain.indexOf(each) < at);
  const isRecursive = repeated || (file && workerProcess()?.isProgram && isOwnEntry(file));
  if (!isRecursive) return;
  const error = new OptionError('worker', file?.href ?? repeated, RECURSION_MESSAGE);
  process.nextTick(() => {
    throw error;
  });
  throw error;
}

/**
 * Returns the files of the workers that have started one another before their first task, ending with this worker. A
 * worker that starts now gets them as its ancestors. Empty outside a worker, and in one that has received work.
 */
export function startupChain(): string[] {
  if (!isPoolWorker() || HAS_WORK in process) return [];
  const ancestors = workerProcess()?.ancestors ?? (getEnvironmentData(ANCESTORS) as string[] | undefined) ?? [];
  const own = ownEntry();
  return own ? [...ancestors, own] : [...ancestors];
}

/** Whether this thread or process was started with this file. */
export const isOwnEntry = (file: URL): boolean => identify(file) === ownEntry();

function ownEntry(): string | undefined {
  const entry = currentLoader()?.url ?? process.argv[1];
  return entry ? identify(entry) : undefined;
}

const identify = (file: URL | string): string => tryOr(() => realpathSync(file)) ?? String(file);
