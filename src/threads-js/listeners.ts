/** The listeners that an import of threads.js adds to `process`, by a name in their code. */
const NAMES: Readonly<Record<string, string>> = {
  uncaughtException: 'postUncaughtErrorMessage',
  unhandledRejection: 'postUncaughtErrorMessage',
  SIGINT: 'terminateWorkersAndMaster',
  SIGTERM: 'terminateWorkersAndMaster',
};

type Listener = (...args: unknown[]) => void;

/** In browsers, `process` is missing or is a shim. */
const { process } = globalThis as {
  process?: { listeners?(event: string): Listener[]; off(event: string, listener: Listener): unknown };
};

/**
 * Removes the listeners of threads.js. They hide uncaught errors, and answer a signal with `process.exit(0)`. Minified
 * ones are not found.
 */
export function dropThreadsJsListeners(): void {
  for (const [event, name] of Object.entries(NAMES)) {
    for (const listener of process?.listeners?.(event) ?? []) {
      if (String(listener).includes(name)) process?.off(event, listener);
    }
  }
}

/** Whether threads.js listens to this event. */
export const isThreadsJsEvent = (event: string): boolean => Object.hasOwn(NAMES, event);
