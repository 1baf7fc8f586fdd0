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

/** Returns the listeners of threads.js, each with its event. Minified ones are not found. */
export const threadsJsListeners = (): Map<Listener, string> =>
  new Map(
    Object.entries(NAMES).flatMap(([event, name]) =>
      (process?.listeners?.(event) ?? [])
        .filter((listener) => String(listener).includes(name))
        .map((listener) => [listener, event] as const),
    ),
  );

/** Removes the listeners of threads.js. They hide uncaught errors, and answer a signal with `process.exit(0)`. */
export function dropThreadsJsListeners(kept?: ReadonlyMap<Listener, string>): void {
  for (const [listener, event] of threadsJsListeners()) if (!kept?.has(listener)) process?.off(event, listener);
}

/** Whether threads.js listens to this event. */
export const isThreadsJsEvent = (event: string): boolean => Object.hasOwn(NAMES, event);
