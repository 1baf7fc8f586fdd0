// Finds and removes the listeners that threads.js adds to `process` when it is imported.

/** The listeners that an import of threads.js adds to `process`, by a name in their code. */
const LISTENER_NAMES: Readonly<Record<string, string>> = {
  uncaughtException: 'postUncaughtErrorMessage',
  unhandledRejection: 'postUncaughtErrorMessage',
  SIGINT: 'terminateWorkersAndMaster',
  SIGTERM: 'terminateWorkersAndMaster',
};

type ProcessListener = (...args: unknown[]) => void;

/** In browsers, `process` is missing or is a shim. */
const { process } = globalThis as {
  process?: { listeners?(event: string): ProcessListener[]; off(event: string, listener: ProcessListener): unknown };
};

/**
 * Removes the listeners of threads.js. They hide uncaught errors, and answer a signal with `process.exit(0)`. Minified
 * ones are not found.
 */
export function dropThreadsJsListeners(): void {
  for (const [event, name] of Object.entries(LISTENER_NAMES)) {
    for (const listener of process?.listeners?.(event) ?? []) {
      if (String(listener).includes(name)) process?.off(event, listener);
    }
  }
}

/** Whether threads.js listens to this event. */
export const isThreadsJsEvent = (event: string): boolean => Object.hasOwn(LISTENER_NAMES, event);
