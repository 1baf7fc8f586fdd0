import { OptionError } from '../../base/errors/error-classes.js';

/** @throws OptionError: a stream whose tasks are kept has options for the messages of a broker */
export function refuseBrokerOptions(
  options: { readonly payload?: unknown; readonly onOutcome?: unknown },
  keeper: string,
  advice: string,
): void {
  const option = (['payload', 'onOutcome'] as const).find((name) => options[name]);
  if (!option) return;
  const why = 'which passes over tasks that are done: a message that comes again would never be acknowledged';
  const message = `${option} cannot be combined with ${keeper}, ${why}. A broker keeps its tasks itself. ${advice}, or use processResult and deadLetters`;
  throw new OptionError(option, options[option], message);
}
