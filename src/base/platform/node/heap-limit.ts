// Enforces the heap limit of a worker thread, which it measures through Node's inspector. If V8 enforced the limit, one
// worker could abort the whole process.
//
// So V8 gets a much higher limit (`backstopMb`), and the main thread polls the worker's heap and terminates it when it
// exceeds the real one (`watchHeap`). The inspector is used because it answers even during a synchronous task.

import type { Session } from 'node:inspector';
import type { Worker } from 'node:worker_threads';
import { clearInterval, setInterval } from '../../../utils/timers.js';
import { tryOr } from '../../../utils/try-or.js';
import type { ThreadOptions } from '../types.js';
import { type ThreadMark, unlessExiting } from './marks.js';
import { loadV8, MIB } from './runtime.js';
import { warnOnce } from './warnings.js';

/** Sends a command of the Chrome DevTools Protocol to a worker. Resolves with its result. */
export type SendCommand = <R>(method: string, params?: object) => Promise<R>;

/** A connection of Node's inspector to all workers of the process, also to those that start later. */
export interface InspectorConnection {
  /** Returns undefined if the worker has not begun to run, or has ended. */
  sendTo(threadId: number): SendCommand | undefined;
  close(): void;
}

/** Interval between heap measurements of a busy worker, in ms. */
const CHECK_MS = 100;

/** A structure that grows needs up to this many times its size for a moment. */
const PEAK_FACTOR = 3;

/**
 * Calls `onExceeded`, which must terminate the worker, if that uses more than `limitMb` MiB of heap, not counting
 * garbage. It reads the heap ten times a second while the worker runs, even during a synchronous task. If the heap
 * seems too large, it lets the worker collect its garbage and reads again.
 *
 * The watch ends when the worker begins to end, because inspecting it from then on can abort the process.
 */
export function watchHeap(
  worker: Worker,
  mark: ThreadMark,
  inspector: InspectorConnection,
  limitMb: number,
  onExceeded: (usedMb: number) => void,
): void {
  /** Garbage is collected only above this size, so that a worker close to its limit can still work. */
  let collectAboveMb = limitMb;
  let last = worker.performance.eventLoopUtilization();
  let isReading = false;
  const send: SendCommand = <R>(method: string, params?: object) => {
    const request = () => inspector.sendTo(worker.threadId)?.<R>(method, params);
    const reply = isWatching ? unlessExiting(mark, request) : undefined;
    return reply ?? Promise.reject(new Error('the worker is not running'));
  };
  const check = async (): Promise<void> => {
    if ((await usedMb(send)) <= collectAboveMb) return;
    const liveMb = await collectedMb(send);
    // If the excess was only garbage, let the heap grow by at least half the limit before forcing another collection.
    if (liveMb <= limitMb) collectAboveMb = Math.max(limitMb, liveMb + limitMb / 2);
    else if (isWatching) onExceeded(liveMb);
  };
  let isWatching = true;
  const timer = setInterval(() => {
    const { active, idle } = worker.performance.eventLoopUtilization();
    // A worker that has only been idle since the last check is not woken. An unchanged `active` does not prove that,
    // because Node reports 0 for both times until a worker is idle for the first time.
    const isAsleep = active === last.active && idle > last.idle;
    last = { ...last, active, idle };
    if (isAsleep || isReading) return;
    isReading = true;
    const next = (): void => {
      isReading = false;
    };
    check().then(next, next);
  }, CHECK_MS).unref();
  const end = (): void => {
    isWatching = false;
    clearInterval(timer);
  };
  worker.on('exit', end);
  // The watch must end whoever terminates the worker. Other code can get hold of it through `process.on('worker')`.
  worker.terminate = () => {
    end();
    return Object.getPrototypeOf(worker).terminate.call(worker);
  };
}

/**
 * Returns the limit that V8 gets, in MiB, for a worker that may use `limitMb`. It is never reached, because `watchHeap`
 * ends the worker earlier.
 *
 * V8 cannot be trusted with the limit itself: if one large allocation goes beyond it, such as a `Map` that doubles its
 * table, the whole process is aborted.
 */
export const backstopMb = (limitMb: number): number => (PEAK_FACTOR + 1) * limitMb + 1024;

/** Warns if V8 gives a worker so little memory that it can end the whole process before `watchHeap` sees it. */
export function warnOfLowerLimit(
  { resourceLimits }: Pick<ThreadOptions, 'resourceLimits'>,
  actualMb: number | undefined,
): void {
  const limitMb = resourceLimits?.maxOldGenerationSizeMb;
  if (limitMb === undefined || actualMb === undefined || actualMb >= PEAK_FACTOR * limitMb) return;
  warnOnce(
    'REARGUARD_MEMORY_LIMIT_TOO_HIGH',
    () =>
      'A worker that runs out of memory can crash the whole process, because the pool cannot enforce your limit of ' +
      `${limitMb} MiB (resourceLimits.maxOldGenerationSizeMb). To stop a worker in time, the pool needs a heap of ` +
      `three times that limit, but Node gives each worker only ${Math.floor(actualMb)} MiB. If you start Node with a ` +
      'flag such as --max-old-space-size, remove that flag. Otherwise, lower your limit to at most ' +
      `${Math.floor(actualMb / PEAK_FACTOR)} MiB.`,
  );
}

/** Number of workers that are starting with the flags lifted. */
let lifts = 0;
let restoreFlags: (() => void) | undefined;

/**
 * Lifts `--max-old-space-size` and `--max-heap-size` while a worker starts, because V8 would prefer them to the limit
 * of the worker. The main thread and workers that already run keep their limits.
 *
 * @returns a function to call once the worker has started. It sets the flags again if no other worker is starting.
 */
export function liftHeapFlags(): () => void {
  if (lifts++ === 0) restoreFlags = liftGivenFlags();
  let isLifted = true;
  return () => {
    if (!isLifted) return;
    isLifted = false;
    if (--lifts === 0) restoreFlags?.();
  };
}

let sharedInspector: { readonly connection: InspectorConnection; users: number } | undefined;

/**
 * Returns the connection that all callers share, and opens it if there is none. The last one that closes it disconnects
 * the inspector.
 *
 * Keep it open as long as workers may end. Node can crash if a worker ends at the moment when a connection opens. Node
 * also attaches each connection to all workers, so the cost of a connection for each worker would grow with the square
 * of their number.
 *
 * @returns undefined if this process cannot inspect its workers: see `openInspector`.
 */
export function shareInspector(): InspectorConnection | undefined {
  if (!sharedInspector) {
    const connection = openInspector();
    if (!connection) return undefined;
    sharedInspector = { connection, users: 0 };
  }
  const own = sharedInspector;
  own.users++;
  return {
    ...own.connection,
    close() {
      if (--own.users > 0) return;
      sharedInspector = undefined;
      own.connection.close();
    },
  };
}

/** Heap in use after a full garbage collection. */
async function collectedMb(send: SendCommand): Promise<number> {
  // `HeapProfiler.collectGarbage` waits until the worker is idle, but a heap profile begins with a collection at once.
  await send('HeapProfiler.startSampling', { samplingInterval: 2 ** 30 });
  await send('HeapProfiler.stopSampling');
  return usedMb(send);
}

/** Heap in use, with garbage. */
async function usedMb(send: SendCommand): Promise<number> {
  const { usedSize } = await send<{ usedSize: number }>('Runtime.getHeapUsage');
  return usedSize / MIB;
}

/** V8 flags that override the `resourceLimits` of a worker. */
const HEAP_FLAGS = /--max[-_](old[-_]space|heap)[-_]size[= ](\d+)/g;

/** Maximum size of the young generation, in MiB, which V8 adds to the limit. */
const MAX_YOUNG_MB = 512;

/** Resets the heap flags with which this process was started to 0, their default. Returns a function that undoes it. */
function liftGivenFlags(): () => void {
  const { getHeapStatistics, setFlagsFromString } = loadV8();
  const given = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ').matchAll(HEAP_FLAGS);
  const sizes = new Map([...given].map(([, flag, size]) => [`--max-${flag?.replace('_', '-')}-size`, Number(size)]));
  // The application may have changed NODE_OPTIONS for its child processes. Restoring such a flag would impose a new
  // limit, so only flags that match the actual limit of this heap count.
  const limitMb = getHeapStatistics().heap_size_limit / MIB;
  const flags = [...sizes].filter(([, size]) => size <= limitMb && size >= limitMb - MAX_YOUNG_MB);
  for (const [flag] of flags) setFlagsFromString(`${flag}=0`);
  return () => {
    for (const [flag, size] of flags) setFlagsFromString(`${flag}=${size}`);
  };
}

interface InspectorReply {
  readonly id: number;
  readonly result: never;
  readonly error?: { readonly message: string };
}

interface AttachedWorker {
  readonly threadId: number;
  readonly send: SendCommand;
  readonly replies: Map<number, (reply: InspectorReply) => void>;
}

/**
 * Opens a connection.
 *
 * @returns undefined if this process cannot inspect its workers. Bun and Deno cannot, and Node with `--permission`
 *   needs `--allow-inspector`. Only the main thread can.
 */
function openInspector(): InspectorConnection | undefined {
  const session = tryOr(openSession);
  if (!session) return undefined;
  // The `NodeWorker` domain tunnels commands to each worker as JSON, in a session of its own. A reply has the id of its
  // command.
  const workers = new Map<string, AttachedWorker>();
  let lastId = 0;
  session.on('NodeWorker.receivedMessageFromWorker', ({ params: { sessionId, message } }) => {
    const reply = JSON.parse(message) as InspectorReply;
    const replies = workers.get(sessionId)?.replies;
    replies?.get(reply.id)?.(reply);
    replies?.delete(reply.id);
  });
  session.on('NodeWorker.attachedToWorker', ({ params: { sessionId, workerInfo } }) => {
    const replies: AttachedWorker['replies'] = new Map();
    workers.set(sessionId, {
      // In Node 20 to 26, only the title has the thread's id. See test/upstream/inspector-worker-id-is-no-thread-id.sh.
      threadId: Number(/^\[worker (\d+)\]/.exec(workerInfo.title)?.[1]),
      replies,
      send: (method, params) => {
        const id = ++lastId;
        const message = JSON.stringify({ id, method, params });
        return new Promise((resolve, reject) => {
          replies.set(id, ({ result, error }) => (error ? reject(new Error(error.message)) : resolve(result)));
          session.post('NodeWorker.sendMessageToWorker', { sessionId, message }, (error) => {
            if (error) reject(error);
          });
        });
      },
    });
  });
  session.on('NodeWorker.detachedFromWorker', ({ params: { sessionId } }) => workers.delete(sessionId));
  // Only Node responds to this command, and it does so synchronously.
  let isEnabled = false;
  session.post('NodeWorker.enable', { waitForDebuggerOnStart: false }, (error) => {
    isEnabled = !error;
  });
  if (!isEnabled) {
    session.disconnect();
    return undefined;
  }
  return {
    sendTo: (threadId) => [...workers.values()].find((worker) => worker.threadId === threadId)?.send,
    close: () => session.disconnect(),
  };
}

/** @throws Error: the inspector is missing, as it is in some runtimes, and in Node with certain flags. */
function openSession(): Session {
  const session = new (process.getBuiltinModule('node:inspector').Session)();
  session.connect();
  return session;
}
