// Reads the properties of objects that come from user code, another library or another realm.

/** Whether a value has a function under this name. Throws if reading it throws. */
export function hasMethod(value: unknown, method: string | symbol): boolean {
  return typeof (value as Record<string | symbol, unknown> | null | undefined)?.[method] === 'function';
}

/** Whether a value can be awaited. Throws if reading its `then` throws. */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return (
    value !== null &&
    (typeof value === 'object' || typeof value === 'function') &&
    typeof (value as { then?: unknown }).then === 'function'
  );
}

/** Whether an object inherits this property from `Object.prototype`, which indicates prototype pollution. */
function isPolluted(options: object, name: PropertyKey): boolean {
  if (!(name in Object.prototype)) return false;
  let owner: object | null = options;
  while (owner && !Object.hasOwn(owner, name)) owner = Object.getPrototypeOf(owner);
  return owner === Object.prototype;
}

/** Reads an option, which may be inherited, but not from `Object.prototype`. That keeps `execArgv` and `env` safe. */
export const optionOf = (options: object, name: PropertyKey): unknown =>
  isPolluted(options, name) ? undefined : Reflect.get(options, name);
