import { getEnvironmentData, setEnvironmentData, Worker } from 'node:worker_threads';
import { describeValue } from '../../base/errors/describe-value.js';
import { clearTimeout, setTimeout } from '../../base/interop/real-timers.js';
import { terminateStrayWorker } from '../../base/interop/terminate-stray-worker.js';
import { decodeError } from '../../base/protocol/decode-error.js';
import type { RawThread, ThreadEvents, ThreadOptions, WorkerSource } from '../platform-types.js';
import { postWithTransfer, type TransferPort } from '../post-with-transfer.js';
import { noticeOf } from '../thread-notices.js';
import { bypassSerializers, type Threads } from '../threads-js/threads-api.js';
import { liftHeapFlags } from './inspector/heap-flags.js';
import { backstopMb, watchHeap } from './inspector/heap-limit.js';
import { type InspectorConnection, shareInspector } from './inspector/worker-inspector.js';
import { loadIsolated } from './load-isolated.js';
import { findLoader, loadRequest, warnOfMissingSolver } from './loader/find-loader.js';
import { LOAD_REQUEST } from './loader/loader-mark.js';
import { MARK, newMark, sign } from './pool-thread-mark.js';
import { warnOnce } from './process-warnings.js';
import requireThreads from './require-threads/main.js';
import { newThread } from './start/create-thread.js';
import { checkNestingDepth } from './start/recursion-guard.js';
import { writeOutput } from './thread-output.js';
import { resolveWorkerFile } from './worker-file.js';

let threads: Threads | undefined;

/** Returns threads.js. It is loaded when the first thread starts. */
export const loadThreads = (): Threads =>
  (threads ??= bypassSerializers(loadIsolated(requireThreads, ['master/index.js', 'worker/index.js']) as Threads));

export function startThread(source: WorkerSource, given: ThreadOptions, events: ThreadEvents): RawThread {
  const options: ThreadOptions = Object.setPrototypeOf({ ...given }, null);
  if (source.kind === 'url') checkNestingDepth(resolveWorkerFile(source.url));
  const limit = source.kind === 'url' ? watchedLimit(options) : undefined;
  let worker: Worker;
  try {
    worker = startMarked(() => {
      if (source.kind === 'factory') return checkedWorker(source.create());
      const file = resolveWorkerFile(source.url);
      setEnvironmentData(LOAD_REQUEST, loadRequest(file, options));
      const url = findLoader(file) ?? file;
      return limit ? startLimited(url, options, limit.heapMb) : newThread(url, options);
    });
  } catch (error) {
    limit?.inspector.close();
    throw error;
  }
  // The thread and Node both report a fatal error, in any order. Only the report of the thread is complete.
  let reported: { readonly error: unknown; readonly isFatal: boolean } | undefined;
  let emitted: { readonly error: unknown } | undefined;
  worker.on('message', (data) => {
    const notice = noticeOf(data);
    if (notice?.type === 'died') reported = { error: decodeError(notice.error), isFatal: notice.isFatal ?? false };
    else if (notice?.type === 'no-solver') warnOfMissingSolver(notice.file, notice.reason);
    else events.message(data);
  });
  worker.on('messageerror', events.unreadable);
  worker.on('error', (error: NodeJS.ErrnoException | undefined) => {
    if (error?.code === 'ERR_WORKER_OUT_OF_MEMORY') reported = undefined;
    emitted = { error };
  });
  if (limit) {
    const stopWatching = watchHeap(worker, limit.inspector, limit.heapMb, (usedMb) => {
      emitted ??= { error: outOfMemory(usedMb, limit.heapMb) };
      void worker.terminate();
    });
    worker.on('exit', () => {
      stopWatching();
      limit.inspector.close();
    });
  }
  worker.on('exit', (code) => {
    // If only the thread reported an error, it survived it: user code has handled the error.
    if (emitted || reported?.isFatal) events.error((reported ?? emitted)?.error);
    events.exit(code);
  });
  return {
    post: (data, transfer) => postWithTransfer(worker as TransferPort, data, transfer, warnOnce),
    terminate: async () => {
      const stuck = setTimeout(() => warnOnce('REARGUARD_STUCK', () => STUCK), STUCK_MS).unref();
      await worker.terminate();
      clearTimeout(stuck);
    },
    keepProcessAlive: (keeps) => (keeps ? worker.ref() : worker.unref()),
    handleMessage: (message) => writeOutput(worker, message),
  };
}

/** V8 ends a thread within milliseconds, unless it cannot interrupt what the thread runs. */
const STUCK_MS = 5_000;

const STUCK =
  'A worker was terminated, but still runs. Some versions of V8 cannot interrupt certain loops: start node with --no-turboshaft-loop-unrolling.';

const REUSED_WORKER =
  'the worker factory must create a new worker each time, such as () => new Worker(url): it returned one ' +
  'that was used before';

/** Starts a thread with a mark, by which the thread knows that a pool started it. Threads that it starts itself are not marked: see `ThreadMark`. */
function startMarked(start: () => Worker): Worker {
  const mark = newMark();
  const own = getEnvironmentData(MARK);
  let threadId = -1;
  setEnvironmentData(MARK, mark as never);
  try {
    const worker = start();
    threadId = worker.threadId;
    return worker;
  } finally {
    // `undefined` removes the entry.
    setEnvironmentData(MARK, own);
    setEnvironmentData(LOAD_REQUEST, undefined as never);
    sign(mark, threadId);
  }
}

/** All workers that factories have returned. */
const taken = new WeakSet<Worker>();

function checkedWorker(worker: unknown): Worker {
  if (worker instanceof Worker) {
    if (taken.has(worker) || worker.threadId === -1) throw new TypeError(REUSED_WORKER);
    taken.add(worker);
    return worker;
  }
  terminateStrayWorker(worker);
  throw new TypeError(`the worker factory must return a Worker of node:worker_threads: got ${describeValue(worker)}`);
}

/** Starts a worker whose heap `watchHeap` limits. */
function startLimited(url: URL, options: ThreadOptions, heapLimitMb: number): Worker {
  const resourceLimits = { ...options.resourceLimits, maxOldGenerationSizeMb: backstopMb(heapLimitMb) };
  const restoreFlags = liftHeapFlags();
  try {
    return newThread(url, { ...options, resourceLimits })
      .once('online', restoreFlags)
      .once('exit', restoreFlags);
  } catch (error) {
    restoreFlags();
    throw error;
  }
}

/** A limit that `watchHeap` enforces. */
interface WatchedLimit {
  readonly heapMb: number;
  /** Stays open until the worker has ended. */
  readonly inspector: InspectorConnection;
}

/** Returns undefined if there is no limit, or if V8 has to enforce it. */
function watchedLimit({ resourceLimits }: ThreadOptions): WatchedLimit | undefined {
  const heapMb = resourceLimits?.maxOldGenerationSizeMb;
  if (!heapMb) return undefined;
  const inspector = shareInspector();
  if (inspector) return { heapMb, inspector };
  // Only Node has this property, and only with `--permission`.
  if ('permission' in process) warnOnce('REARGUARD_MEMORY_LIMIT', () => LIMIT_OF_V8);
  return undefined;
}

const LIMIT_OF_V8 =
  'A worker that exceeds resourceLimits.maxOldGenerationSizeMb can end the whole process, because the pool may not inspect its workers: start Node 24 or later with --allow-inspector.';

/** The error that Node itself reports when a worker exceeds its limit. */
const outOfMemory = (usedMb: number, limitMb: number): Error =>
  Object.assign(
    new Error(
      `the worker uses ${Math.ceil(usedMb)} MiB of heap, and resourceLimits.maxOldGenerationSizeMb is ${limitMb}`,
    ),
    { code: 'ERR_WORKER_OUT_OF_MEMORY' },
  );
