/** A part that cloning would change or cannot copy, with the path to it from the value that is sent. */
export interface CloneFault {
  /** What it is and what happens to it. It completes a sentence that begins with the path: "task.headers …". */
  readonly what: string;
  readonly steps: string[];
}

export const faultOf = (what: string): CloneFault => ({ what, steps: [] });

/** Adds a step to the front of the path. */
export function below(step: string, fault: CloneFault): CloneFault {
  fault.steps.unshift(step);
  return fault;
}

export const propertyStep = (key: string): string =>
  /^[A-Za-z_$][\w$]*$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;

export const valueStep = (key: unknown): string => {
  const isShown = typeof key === 'string' || typeof key === 'number' || typeof key === 'boolean';
  return `.get(${isShown ? JSON.stringify(key) : '…'})`;
};
export const keyStep = (at: number): string => `.keys()[${at}]`;
export const entryStep = (at: number): string => `.values()[${at}]`;

export const tagOf = (value: object): string => Object.prototype.toString.call(value).slice(8, -1);

/** Brand checks for built-in classes. Each throws unless the object is a real instance. */
const BRAND_CHECKS: readonly (readonly [new (...args: never[]) => object, (object: object) => unknown])[] = [
  [Map, (object) => Map.prototype.has.call(object, 0)],
  [Set, (object) => Set.prototype.has.call(object, 0)],
  [Date, (object) => Date.prototype.getTime.call(object)],
  [RegExp, (object) => Reflect.get(RegExp.prototype, 'source', object)],
  [ArrayBuffer, (object) => Reflect.get(ArrayBuffer.prototype, 'byteLength', object)],
];

/** Whether this is an ordinary object without a custom `Symbol.toStringTag`. */
export const isUntagged = (object: object): boolean =>
  !(Symbol.toStringTag in object) && Object.prototype.toString.call(object) === '[object Object]';

/** Like `tagOf`, but not misled by `Symbol.toStringTag`: a type of Apache Arrow calls itself `Date`. */
export function kindOf(object: object): string {
  if (isUntagged(object)) return 'Object';
  const tag = tagOf(object);
  if (object instanceof Error && (tag === 'Object' || !(tag in globalThis))) return 'Error';
  for (const [Class, checkBrand] of BRAND_CHECKS) {
    if (tag !== Class.name && !(object instanceof Class)) continue;
    try {
      checkBrand(object);
      return Class.name;
    } catch {
      return 'Object';
    }
  }
  return tag;
}

/** Whether an object was made by `{}` or `Object.create(null)`, in any realm. */
export function isPlain(value: object): boolean {
  const proto: object | null = Object.getPrototypeOf(value);
  return proto === Object.prototype || proto === null || Object.getPrototypeOf(proto) === null;
}

/** The class of a value, or else its tag, with an article: `a Headers`, `an AbortSignal`. */
export function describeClass(value: object): string {
  const name: unknown = value.constructor?.name;
  const known = typeof name === 'string' && name !== '' && name !== 'Object' ? name : tagOf(value);
  return `${/^[AEIO]/i.test(known) ? 'an' : 'a'} ${known}`;
}

/** The value of an own property, without calling a getter. */
export const ownValue = (value: object, key: string): unknown => Object.getOwnPropertyDescriptor(value, key)?.value;

/** The members that cloning would visit, read without calling getters. */
export function members(value: object): [step: string, member: unknown][] {
  if (value instanceof Map)
    return [...value].flatMap(([key, member], at): [string, unknown][] => [
      [keyStep(at), key],
      [valueStep(key), member],
    ]);
  if (value instanceof Set) return [...value].map((member, at) => [entryStep(at), member]);
  if (ArrayBuffer.isView(value)) return [];
  if (value instanceof Error) return [['.cause', ownValue(value, 'cause')]];
  const step = Array.isArray(value) ? listStep : propertyStep;
  return Object.keys(value).map((key) => [step(key), ownValue(value, key)]);
}

const listStep = (key: string): string => (/^\d+$/.test(key) ? `[${key}]` : propertyStep(key));
