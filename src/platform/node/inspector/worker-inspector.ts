import type { Session } from 'node:inspector';

/** Sends a command of the Chrome DevTools Protocol to a worker. Resolves with its result. */
export type SendCommand = <R>(method: string, params?: object) => Promise<R>;

/** A connection of Node's inspector to all workers of the process, also to those that start later. */
export interface InspectorConnection {
  /** Returns undefined if the worker has not begun to run, or has ended. */
  sendTo(threadId: number): SendCommand | undefined;
  close(): void;
}

/** The parts of `NodeWorker` events that are used. */
interface WorkerEvent {
  readonly params: {
    readonly sessionId: string;
    readonly workerInfo: { readonly title: string };
    /** A reply, in JSON. */
    readonly message: string;
  };
}

interface Reply {
  readonly id: number;
  readonly result: never;
  readonly error?: { readonly message: string };
}

interface AttachedWorker {
  readonly threadId: number;
  readonly send: SendCommand;
  readonly replies: Map<number, (reply: Reply) => void>;
}

let shared: { readonly connection: InspectorConnection; users: number } | undefined;

/**
 * Returns the connection that all callers share, and opens it if there is none. The last one that closes it disconnects the inspector.
 *
 * Keep it open as long as workers may end. Node can crash if a worker ends at the moment when a connection opens. Node also attaches each connection to all
 * workers, so the cost of a connection for each worker would grow with the square of their number.
 *
 * @returns undefined if this process cannot inspect its workers: see `openInspector`.
 */
export function shareInspector(): InspectorConnection | undefined {
  if (!shared) {
    const connection = openInspector();
    if (!connection) return undefined;
    shared = { connection, users: 0 };
  }
  const own = shared;
  own.users++;
  return {
    ...own.connection,
    close() {
      if (--own.users > 0) return;
      shared = undefined;
      own.connection.close();
    },
  };
}

/**
 * Opens a connection.
 *
 * @returns undefined if this process cannot inspect its workers. Bun and Deno cannot, and Node with `--permission` needs `--allow-inspector`.
 */
function openInspector(): InspectorConnection | undefined {
  const session = openSession();
  if (!session) return undefined;
  const workers = new Map<string, AttachedWorker>();
  let lastId = 0;
  on(session, 'NodeWorker.receivedMessageFromWorker', ({ sessionId, message }) => {
    const reply = JSON.parse(message) as Reply;
    const replies = workers.get(sessionId)?.replies;
    replies?.get(reply.id)?.(reply);
    replies?.delete(reply.id);
  });
  on(session, 'NodeWorker.attachedToWorker', ({ sessionId, workerInfo }) => {
    const replies: AttachedWorker['replies'] = new Map();
    workers.set(sessionId, {
      // Only the title has the id of the thread. `workerId` is a number of the session.
      threadId: Number(/^\[worker (\d+)\]/.exec(workerInfo.title)?.[1]),
      replies,
      send: (method, params) => {
        const id = ++lastId;
        const message = JSON.stringify({ id, method, params });
        return new Promise((resolve, reject) => {
          replies.set(id, ({ result, error }) => (error ? reject(new Error(error.message)) : resolve(result)));
          post(session, 'NodeWorker.sendMessageToWorker', { sessionId, message }, reject);
        });
      },
    });
  });
  on(session, 'NodeWorker.detachedFromWorker', ({ sessionId }) => workers.delete(sessionId));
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

/** The inspector is missing in some runtimes, and in Node with certain flags. */
function openSession(): Session | undefined {
  try {
    const session = new (process.getBuiltinModule('node:inspector').Session)();
    session.connect();
    return session;
  } catch {
    return undefined;
  }
}

/** The types of Node do not know the events and commands of `NodeWorker`. */
function on(session: Session, event: string, listener: (params: WorkerEvent['params']) => void): void {
  session.on(event, ({ params }: WorkerEvent) => listener(params));
}

function post(session: Session, method: string, params: object, reject: (error: Error) => void): void {
  session.post(method, params, (error) => {
    if (error) reject(error);
  });
}
