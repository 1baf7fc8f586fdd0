import process from 'node:process';

/** The listeners that an import of threads.js adds, by a name in their code. */
const NAMES = new Map<unknown, string>([
  ['uncaughtException', 'postUncaughtErrorMessage'],
  ['unhandledRejection', 'postUncaughtErrorMessage'],
  ['SIGINT', 'terminateWorkersAndMaster'],
  ['SIGTERM', 'terminateWorkersAndMaster'],
]);

type Listener = (...args: unknown[]) => void;

/**
 * Removes the listeners of threads.js from this worker, also those of a later import. They would keep it alive after an
 * uncaught error, and end a worker process on a signal. Minified ones stay: the pool then hears of an error 250 ms later.
 */
export function removeThreadsJsListeners(): void {
  const emitter: NodeJS.EventEmitter = process;
  const remove = (event: string, listener: Listener): void => {
    const name = NAMES.get(event);
    if (name && String(listener).includes(name)) emitter.off(event, listener);
  };
  for (const event of NAMES.keys() as Iterable<string>)
    for (const listener of emitter.listeners(event)) remove(event, listener as Listener);
  emitter.on('newListener', (event: string, listener: Listener) => {
    if (NAMES.has(event)) queueMicrotask(() => remove(event, listener));
  });
}
