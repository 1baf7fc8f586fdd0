import { snapshot } from '#codec';
import { OptionError } from '../errors/error-classes.js';
import type { Serializer } from '../serialization/serializer.js';
import type { CloneRules } from '../serialization/value-format.js';

/**
 * Clones the value of an option, so that it is what the workers will receive.
 *
 * @throws OptionError: the value cannot be cloned, so it could never be sent to a worker
 */
export function cloneOption(option: string, value: unknown, rules: CloneRules, serializer?: Serializer): unknown {
  try {
    return snapshot(option, value, rules, serializer);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new OptionError(option, value, `${option} must be cloneable: ${reason}`);
  }
}
