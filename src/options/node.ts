// The rules for the options that only Node, Bun and Deno support. Browser builds use `browser.ts` instead.

import { unsupportedReason } from '#platform';
import { objectTagOf } from '../base/serialization/object-graph.js';
import { OptionError } from '../errors.js';
import { describeType } from '../utils/describe.js';
import { optionOf } from '../utils/properties.js';
import {
  type Checked,
  invalidOption,
  isRecord,
  megabytes,
  nested,
  oneOf,
  optional,
  type Rule,
  type Rules,
  satisfying,
  text,
} from './rules.js';
import type { PoolOptions } from './types.js';

/** The options that have an effect only in Node, Bun and Deno, with their defaults. */
export type CheckedNodeOptions = Checked<
  Pick<PoolOptions, 'isolation' | 'resourceLimits' | 'execArgv'>,
  'isolation'
> & { readonly env: Readonly<Record<string, string>> | undefined };

const stackSize: Rule<number | undefined> = optional(
  satisfying('a number of at least 0.5', (input) => Number.isFinite(input) && input >= 0.5),
);

/** Checks `env`, and returns a copy of its variables. */
const environment: Rule<Record<string, string>> = (input, option) => {
  // The value is not shown, because it may hold secrets.
  if (!isRecord(input)) {
    throw new OptionError(option, input, `${option} must be an object of strings: got ${describeType(input)}`);
  }
  // A Map or a promise has no properties, so the workers would have no variables.
  if (objectTagOf(input) !== 'Object' || Symbol.iterator in input) {
    const { message } = invalidOption(option, input, 'an object of strings (for a Map, use Object.fromEntries)');
    // The error does not carry the value, which may contain secrets.
    throw new OptionError(option, undefined, message);
  }
  const variables: [string, string][] = [];
  for (const name in input) {
    // Inherited variables count, except those from a polluted `Object.prototype`.
    const value = optionOf(input, name);
    // A variable whose value is `undefined` would reach a Node worker as the text "undefined".
    if (value !== undefined) variables.push([name, text(value, `${option}.${name}`)]);
  }
  return Object.fromEntries(variables);
};

const strings = satisfying<readonly string[]>(
  'an array of strings',
  (input: unknown) => Array.isArray(input) && input.every((each) => typeof each === 'string'),
);

/** Rejects an otherwise valid option that the current runtime does not support. */
const ifSupported =
  <V>(rule: Rule<V>): Rule<V> =>
  (input, option) => {
    const value = rule(input, option);
    const reason = unsupportedReason(option as Parameters<typeof unsupportedReason>[0], value);
    // The environment may contain secrets, and an uncaught error is printed with all of its properties.
    if (reason) throw new OptionError(option, option === 'env' ? undefined : input, reason);
    return value;
  };

export const nodeRules: Rules<CheckedNodeOptions> = {
  isolation: optional(ifSupported(oneOf('thread', 'process')), 'thread'),
  resourceLimits: optional(
    ifSupported(
      nested({
        maxOldGenerationSizeMb: megabytes,
        maxYoungGenerationSizeMb: megabytes,
        codeRangeSizeMb: megabytes,
        // A stack that is too small makes Node crash the whole process.
        stackSizeMb: stackSize,
      }),
    ),
  ),
  env: optional(ifSupported(environment)),
  // A copy, so that later workers get the same flags.
  execArgv: optional(ifSupported((input, option) => [...strings(input, option)])),
};
