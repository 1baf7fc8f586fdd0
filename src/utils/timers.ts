// The timers of the event loop, in a form that test doubles do not affect.

/** A longer delay overflows the 32 bits of a timer, which then fires at once. */
export const MAX_DELAY_MS: number = 2 ** 31 - 1;

/** Whether a value is a valid timer delay, including 0. */
export const isDuration = (value: unknown): value is number =>
  typeof value === 'number' && value >= 0 && value <= MAX_DELAY_MS;

// Threads and processes run in real time, so the timers that watch them must too. Reading the functions at import
// protects them from fake timers that are installed later.
export const setTimeout: typeof globalThis.setTimeout = /* @__PURE__ */ realTimer('setTimeout');
export const clearTimeout: typeof globalThis.clearTimeout = /* @__PURE__ */ realTimer('clearTimeout');
export const setInterval: typeof globalThis.setInterval = /* @__PURE__ */ realTimer('setInterval');
export const clearInterval: typeof globalThis.clearInterval = /* @__PURE__ */ realTimer('clearInterval');
export const queueMicrotask: typeof globalThis.queueMicrotask = /* @__PURE__ */ realTimer('queueMicrotask');
// Browsers do not have these two.
export const setImmediate: typeof globalThis.setImmediate = /* @__PURE__ */ realTimer('setImmediate');
export const clearImmediate: typeof globalThis.clearImmediate = /* @__PURE__ */ realTimer('clearImmediate');

/**
 * Returns the original of a global that a test may already have replaced. Sinon, Jest and Vitest all use
 * `@sinonjs/fake-timers`, whose fakes refer to a clock that keeps the originals.
 */
export function unfaked<T>(name: string, value: T): T {
  return (value as { clock?: Record<string, T> } | undefined)?.clock?.[`_${name}`] ?? value;
}

/** Prefers the timers of Node to the globals, which jsdom replaces with timers that have no `unref`. */
function realTimer<Name extends keyof typeof globalThis>(name: Name): (typeof globalThis)[Name] {
  const timers = globalThis.process?.getBuiltinModule?.('timers') as Partial<typeof globalThis> | undefined;
  return unfaked(name, timers?.[name] ?? globalThis[name]);
}
