// Ends a thread whose cancelled task still makes calls that Node does not list. Such a call may be Node's own, as in
// `readFile`, and can then be cut off. But cutting off the call of a native add-on can abort the whole process.

import { setTimeout } from 'node:timers';
import { tryOr } from '../../../utils/try-or.js';
import { loadV8 } from './runtime.js';

/** A check takes a few milliseconds, so the next one waits for at least this long, in ms. */
const PAUSE_MS = 20;

/** The parts of Node's diagnostic report that are read here. See test/upstream/report-shows-unlisted-calls.sh. */
interface Report {
  /** The libraries that any thread of the process has loaded. */
  readonly sharedObjects: readonly string[];
  /** The handles of this thread, and its event loop. */
  readonly libuv: readonly { readonly type: string; readonly is_active: boolean }[];
}

/** Exits this thread as soon as no add-on can be in a call, which may be at once. Call it only once, and only in Node. */
export function exitBetweenCalls(): void {
  exitIfSafe();
  checkAtNextPromise();
}

/** A task that loops over calls is in one whenever a timer fires. It is between two when a promise resumes it. */
function checkAtNextPromise(): void {
  const removeHook = loadV8().promiseHooks.onBefore(() => {
    removeHook();
    exitIfSafe();
    setTimeout(checkAtNextPromise, PAUSE_MS).unref();
  });
}

function exitIfSafe(): void {
  // An uncaught error would end the thread too, and perhaps during a call.
  const report = tryOr(readReport);
  if (!report) return;
  // `require.cache` would miss the add-ons of helper threads, and those of `process.dlopen`.
  const hasAddOn = report.sharedObjects.some((file) => file.endsWith('.node'));
  const isIdle = report.libuv.some(({ type, is_active }) => type === 'loop' && !is_active);
  if (!hasAddOn || isIdle) process.exit();
}

/** Leaves out the network, or Node would look up the name of each connected host. Each thread has its own setting. */
function readReport(): Report {
  const report = process.report as NodeJS.ProcessReport & { excludeNetwork: boolean };
  const { excludeNetwork } = report;
  report.excludeNetwork = true;
  try {
    return report.getReport() as Report;
  } finally {
    report.excludeNetwork = excludeNetwork;
  }
}
