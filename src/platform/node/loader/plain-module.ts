import type { ForeignCall, ForeignModule } from '../../../base/interop/plain-function-solver.js';
import { isSerializer, type Serializer } from '../../../base/serialization/serializer.js';
import type { SolverHooks } from '../../../base/types/solver.js';

type Exports = Readonly<Record<string, unknown>>;
type Handler = (...args: readonly unknown[]) => unknown;

/** Names that the language or the module system uses. */
const RESERVED = ['', 'default', 'module.exports', 'constructor', 'then', 'toJSON'];

/** A class is a function that cannot be called. */
const isHandler = (given: unknown): given is Handler =>
  typeof given === 'function' && !/^class\b/.test(Function.prototype.toString.call(given));

const defaultOf = (given: unknown): unknown => (given as Exports | undefined)?.default;

/**
 * Returns the functions of a module, in the forms that piscina, tinypool and jest-worker accept. Undefined if it has
 * none.
 *
 * @param module - the result of `import()`
 * @throws the rejection reason, if the default export is a promise that rejects
 */
export async function plainModule(module: unknown): Promise<ForeignModule | undefined> {
  // CommonJS has `module.exports` as its default. If it was compiled from a module, that has a default again.
  const outer = await defaultOf(module);
  const inner = await defaultOf(outer);
  const callOf =
    (handler: Handler, holder: unknown): ForeignCall =>
    (args) =>
      Reflect.apply(handler, holder, args);
  const named = new Map<string, ForeignCall>();
  const hooks: { setup?: Handler; teardown?: Handler } = {};
  let serializer: Serializer | undefined;
  // Named ES exports come last, so they take precedence. In CommonJS they are only copies, which need their `this`.
  for (const holder of [inner, outer, module] as Exports[]) {
    for (const name of namesIn(holder)) {
      const value = holder[name];
      if (holder === module && named.has(name) && value === (outer as Exports)[name]) continue;
      if (name === 'serializer' && isSerializer(value)) serializer = value;
      else if (isHandler(value)) {
        named.set(name, callOf(value, holder));
        if (name === 'setup' || name === 'teardown') hooks[name] = value.bind(holder);
      } else if (value instanceof Promise) {
        // It may never settle, so only its own tasks wait for it.
        named.set(name, async (args, context) => callOf(handlerIn(name, await value), holder)(args, context));
      }
    }
  }
  const main = isHandler(inner) ? callOf(inner, outer) : isHandler(outer) ? callOf(outer, outer) : undefined;
  return main || named.size > 0 ? { main, named, hooks: { ...hooksOf(hooks), serializer } } : undefined;
}

/**
 * jest-worker calls these as lifecycle hooks. For other pools they are tasks, which must not run without their
 * argument.
 */
function hooksOf({ setup, teardown }: { setup?: Handler; teardown?: Handler }): SolverHooks {
  let areHooks = true;
  return {
    setup(...data: unknown[]) {
      areHooks = !setup?.length || data.length !== 1 || data[0] !== undefined;
      return areHooks ? setup?.(...data) : undefined;
    },
    teardown: () => (areHooks && teardown?.length === 0 ? teardown() : undefined),
  };
}

function handlerIn(name: string, value: unknown): Handler {
  if (isHandler(value)) return value;
  throw new TypeError(`the export "${name}" must be a function or a promise of one: got a promise of ${typeof value}`);
}

/** Returns an object's own property names and class methods. Built-in values such as arrays and maps have none. */
function namesIn(holder: unknown): string[] {
  const isObject = /^\[object (Object|Module)]$/.test(Object.prototype.toString.call(holder));
  const names = isObject || typeof holder === 'function' ? Object.keys(holder as object) : [];
  let from: object | null = isObject ? Object.getPrototypeOf(holder) : null;
  for (; from && from !== Object.prototype; from = Object.getPrototypeOf(from)) {
    const members = Object.entries(Object.getOwnPropertyDescriptors(from));
    names.push(...members.filter(([, { value }]) => isHandler(value)).map(([name]) => name));
  }
  return names.filter((name) => !RESERVED.includes(name));
}
