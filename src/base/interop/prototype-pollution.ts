/** Whether an object inherits this property from `Object.prototype`, which indicates prototype pollution. */
export function isPolluted(options: object, name: PropertyKey): boolean {
  if (!(name in Object.prototype)) return false;
  let owner: object | null = options;
  while (owner && !Object.hasOwn(owner, name)) owner = Object.getPrototypeOf(owner);
  return owner === Object.prototype;
}

const NOTHING: object = /* @__PURE__ */ Object.create(null);

/** Returns an object that inherits nothing. It is faster than one without a prototype, which V8 keeps as a dictionary. */
export const bareObject = <O>(): O => Object.create(NOTHING);

export const optionOf = (options: object, name: PropertyKey): unknown =>
  isPolluted(options, name) ? undefined : Reflect.get(options, name);

/**
 * Returns a view of the options that ignores polluted properties and applies no defaults. It has no enumerable keys, so
 * it cannot be spread.
 */
export const safeOptions = <O extends object>(options: O | undefined): Partial<O> =>
  new Proxy(Object.create(null), { get: (_, name) => optionOf(Object(options), name) });
