import { loadBridge } from '#inline';
import { errorOf, isExposeMessage, type ThreadsJsMessage } from '../../../base/interop/threads-js-messages.js';
import type { RawThread, ThreadEvents } from '../../../platform/platform-types.js';
import { noticeOf } from '../../../platform/thread-notices.js';
import type { RemoteControl } from '../../../platform/threads-js/spawn-control.js';
import type { Bridge } from '../inline/threads-js-bridge.js';
import { type Failure, failureOf } from './thread-failure.js';

/** What `watchThreadsJs` needs of the handle of a thread. */
export interface WatchedThread {
  /** The end of the channel that a worker of our own would get. */
  readonly port: object;
  thread(): RawThread;
  frame(frame: unknown): void;
  fail(failure: Failure): void;
}

/** A file of our own may import a worker of threads.js. Its call of `exposeSolver` counts if it follows within so many ms. */
const EXPOSE_TIMEOUT_MS = 50;

const BOTH = 'calls both expose of threads.js and exposeSolver: remove one of the calls';
const RUNAWAY = 'was ended by force: an Observable went on after it was cancelled';

/**
 * Watches a thread for the messages of threads.js. If its file calls `expose` and no loader is there to take that call,
 * as in a page or with a factory, the worker runtime runs on this thread instead.
 *
 * @returns the events to start the thread with, and what stands for its control module once it has called `expose`
 */
export function watchThreadsJs(
  events: ThreadEvents,
  handle: WatchedThread,
): { readonly events: ThreadEvents; readonly control: Promise<RemoteControl> } {
  let bridge: Bridge | undefined;
  let isOwn = false;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let exposed: (message: ThreadsJsMessage) => void;
  const control = new Promise<ThreadsJsMessage>((resolve) => {
    exposed = resolve;
  }).then(async (init) => {
    const open = await loadBridge();
    const end = (): void => handle.fail({ what: RUNAWAY, cause: undefined });
    const connect: RemoteControl['connect'] = async (_, welcome) => {
      bridge = open(init, welcome, { ...handle, end });
      return undefined;
    };
    return { connect } as RemoteControl;
  });
  const message = (data: unknown): void => {
    const sent = (data ?? {}) as ThreadsJsMessage;
    if (noticeOf(data)) {
      isOwn = true;
      clearTimeout(timer);
      if (bridge) return handle.fail({ what: BOTH, cause: undefined });
      events.message(data);
    } else if (sent.type === 'uncaughtError' && 'error' in sent) {
      // threads.js keeps a thread alive after such an error. The failure that is reported first is kept.
      const error = errorOf(sent.error);
      events.error(error);
      handle.fail(failureOf(error));
    } else if (bridge) bridge.hear(sent);
    else if (!isOwn && isExposeMessage(data)) timer ??= setTimeout(exposed, EXPOSE_TIMEOUT_MS, sent);
  };
  const exit: ThreadEvents['exit'] = (code, ...rest) => {
    clearTimeout(timer);
    if (bridge) bridge.close((running) => events.exit(code, running));
    else events.exit(code, ...rest);
  };
  return { events: { ...events, message, exit }, control };
}
