import { closestName } from '#platform';
import { classNameOf, describeValue } from '../base/errors/describe-value.js';
import { OptionError } from '../base/errors/error-classes.js';
import { isPolluted, optionOf } from '../base/interop/prototype-pollution.js';

/** Checks one option and returns its value, or throws an `OptionError`. */
export type Rule<V> = (given: unknown, option: string) => V;

/** One rule for each option. Options without a rule are unknown. */
export type Rules<O> = { readonly [K in keyof O]: Rule<O[K]> };

/**
 * `O` with every option present. Those in `Defaulted` have a value, and the others may be `undefined`. `Rules` of this
 * type compile only if each option has a rule, and each one in `Defaulted` a default.
 */
export type Checked<O, Defaulted extends keyof O> = {
  readonly [K in keyof Required<O>]: K extends Defaulted ? Exclude<O[K], undefined> : O[K];
};

/** Returns advice about an unknown option, if it has any. `near` is an allowed option that was probably misspelt. */
export type Hint = (name: string, allowed: readonly string[], near?: string) => string | undefined;

/** The error for an invalid value: `size must be a positive integer: got -1`. */
export const invalidOption = (option: string, given: unknown, wanted: string): OptionError =>
  new OptionError(option, given, `${option} must be ${wanted}: got ${describeValue(given)}`);

/** Accepts values that pass `test`, which may throw. `wanted` completes the message "size must be …". */
export const need =
  <V>(wanted: string, test: (given: never) => unknown): Rule<V> =>
  (given, option) => {
    if (test(given as never)) return given as V;
    throw invalidOption(option, given, wanted);
  };

/** Returns `fallback` if the option is `undefined`; otherwise applies `rule`. */
export const or: {
  <V>(rule: Rule<V>): Rule<V | undefined>;
  <V, D>(rule: Rule<V>, fallback: D): Rule<V | D>;
} =
  (rule: Rule<unknown>, fallback?: unknown): Rule<unknown> =>
  (given, option) =>
    given === undefined ? fallback : rule(given, option);

/** Accepts one of the given strings. */
export const oneOf = <V extends string>(...words: V[]): Rule<V> =>
  need(`one of ${words.join(', ')}`, (given) => words.includes(given));

export const isIntegerAtLeast = (given: unknown, from: number): given is number =>
  Number.isSafeInteger(given) && (given as number) >= from;

/** Accepts an integer that is at least `from`. */
export const integerAtLeast = (from: number): Rule<number> =>
  need(['a non-negative integer', 'a positive integer'][from] ?? `an integer of at least ${from}`, (given) =>
    isIntegerAtLeast(given, from),
  );

export const byteCount: Rule<number> = need(
  'a positive integer (bytes), or Infinity',
  (given) => given === Number.POSITIVE_INFINITY || isIntegerAtLeast(given, 1),
);

// A longer delay overflows the 32 bits of a timer, which then fires at once.
export const MAX_DELAY_MS: number = 2 ** 31 - 1;

/** Whether a value is a valid timer delay, including 0. */
export const isDuration = (given: unknown): given is number =>
  typeof given === 'number' && given >= 0 && given <= MAX_DELAY_MS;

/** Accepts a positive timer delay. */
export const milliseconds: Rule<number> = need(
  `a positive number of milliseconds, up to ${MAX_DELAY_MS}`,
  (given) => typeof given === 'number' && given > 0 && given <= MAX_DELAY_MS,
);

export const millisecondsOrInfinity: Rule<number> = need(
  `a positive number of milliseconds, up to ${MAX_DELAY_MS}, or Infinity`,
  (given) => given === Number.POSITIVE_INFINITY || (isDuration(given) && given > 0),
);

/** Accepts a timer delay, including 0. */
export const nonNegativeMs: Rule<number> = need(
  `a non-negative number of milliseconds, up to ${MAX_DELAY_MS}`,
  isDuration,
);

/** A function. Its parameters are not checked. */
export const callable = <F>(): Rule<F> => need('a function', (given) => typeof given === 'function');

export const text: Rule<string> = need('a string', (given) => typeof given === 'string');

/** A size in MiB, or undefined. */
export const megabytes: Rule<number | undefined> = or(
  need('a positive number', (given) => Number.isFinite(given) && given > 0),
);

export const flag: Rule<boolean> = need('true or false', (given) => typeof given === 'boolean');

export const isRecord = (given: unknown): given is object =>
  typeof given === 'object' && given !== null && !Array.isArray(given);

/**
 * Runs a check on a value that may be a proxy or have getters. Turns any error that these throw into an `OptionError`.
 */
export function reading<V>(option: string, given: unknown, check: () => V): V {
  try {
    return check();
  } catch (error) {
    throw error instanceof OptionError ? error : new OptionError(option, given, `${option} cannot be read`);
  }
}

function unknownOption(name: string, given: unknown, prefix: string, allowed: string[], hint?: Hint): OptionError {
  const near = closestName(name, allowed);
  const known = near === undefined ? `valid options are ${allowed.join(', ')}` : `did you mean "${prefix}${near}"?`;
  const advice = hint?.(name, allowed, near) ?? known;
  return new OptionError(prefix + name, given, `unknown option ${describeValue(prefix + name)}: ${advice}`);
}

/**
 * Detects a class instance, such as an AbortSignal, that was passed in place of the options. Iterables always count, so
 * that the `size` of a Map is not mistaken for an option.
 */
const isForeign = (given: object, allowed: string[]): boolean =>
  classNameOf(given) !== undefined &&
  (Symbol.iterator in given || !allowed.some((name) => name in given && !isPolluted(given, name)));

/**
 * Checks an object of options. Rejects names without a rule, and reads each option only once. Options may be inherited,
 * but not from `Object.prototype`.
 *
 * @param given - `undefined` means no options
 * @param option - name of the object in messages
 * @param prefix - precedes the names of its options in messages, such as `size.`
 * @throws OptionError: not an object of options, an unknown name, an invalid value, or a value that cannot be read
 */
export function checkAll<O>(given: unknown, rules: Rules<O>, hint?: Hint, option = 'options', prefix = ''): O {
  return reading(option, given, () => {
    const options = given === undefined ? {} : given;
    if (!isRecord(options)) throw invalidOption(option, given, 'an object');
    const allowed = Object.keys(rules);
    for (const name of Object.keys(options)) {
      if (!allowed.includes(name)) throw unknownOption(name, Reflect.get(options, name), prefix, allowed, hint);
    }
    if (isForeign(options, allowed)) {
      throw invalidOption(option, given, `an object with any of ${allowed.join(', ')}`);
    }
    const check = (name: string) => {
      const value = optionOf(options, name);
      return reading(prefix + name, value, () => rules[name as keyof O](value, prefix + name));
    };
    return Object.fromEntries(allowed.map((name) => [name, reading(prefix + name, options, () => check(name))])) as O;
  });
}

/** Accepts an object of nested options. */
export const nested =
  <O>(rules: Rules<O>): Rule<O> =>
  (given, option) =>
    checkAll(given, rules, undefined, option, `${option}.`);
