import { RearguardError } from '../../../base/errors/error-classes.js';
import { encode } from './codec.js';

/** @throws RearguardError: this runtime cannot write messages. */
export function checkSerializer(): void {
  try {
    // Plain data does not reach that serializer.
    encode(/native/);
  } catch (cause) {
    throw new RearguardError('rearguard/nats needs the Serializer of node:v8, which this runtime lacks: use Node', {
      cause,
    });
  }
}
