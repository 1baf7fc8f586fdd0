import { snapshot } from '../base/serialization/pack-values.js';
import { type CloneRules, isProxy } from '../base/serialization/value-format.js';
import { encodeError } from '../base/wire/encode-error.js';
import type { EncodedError } from '../base/wire/worker-frames.js';

/** A thrown value as it is now, without the parts that cannot travel. */
export class ErrorSnapshot {
  readonly encoded: EncodedError;

  /** Unlike `instanceof`, this throws for no proxy. */
  static is(thrown: unknown): thrown is ErrorSnapshot {
    return !isProxy?.(thrown as object) && thrown instanceof ErrorSnapshot;
  }

  constructor(thrown: unknown, { remote }: CloneRules) {
    // Without `checkClones`: a thrown value that a clone changes is better than none.
    this.encoded = encodeError(thrown, (value) => snapshot('error', value, { remote }));
  }
}
