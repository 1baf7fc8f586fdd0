import type { LinkFault } from '../../base/types/link-fault.js';
import {
  type Checked,
  integerAtLeast,
  invalidOption,
  milliseconds,
  need,
  nested,
  or,
  type Rule,
} from '../../platform/option-rules.js';

const oneOf = <V extends string>(...values: V[]): Rule<V> =>
  need(values.map((value) => `"${value}"`).join(' or '), (value) => values.includes(value));

const fields = nested<Checked<LinkFault, never>>({
  frame: integerAtLeast(1),
  direction: oneOf('to-worker', 'from-worker'),
  do: oneOf('lose', 'delay', 'duplicate', 'crash'),
  duration: or(milliseconds),
  worker: or(integerAtLeast(1)),
});

const fault: Rule<LinkFault> = (value, option) => {
  const read = fields(value, option);
  if (read.do === 'delay' && read.duration === undefined)
    throw invalidOption(`${option}.duration`, read.duration, 'a number of milliseconds with do: "delay"');
  if (read.do !== 'delay' && read.duration !== undefined)
    throw invalidOption(`${option}.duration`, read.duration, `omitted with do: "${read.do}"`);
  return read;
};

const list: Rule<readonly unknown[]> = need('an array of faults', Array.isArray);

/** Checks the `faults` option of an inline worker. */
export const linkFaults: Rule<readonly LinkFault[]> = (value, option) =>
  list(value, option).map((each, at) => fault(each, `${option}[${at}]`));
