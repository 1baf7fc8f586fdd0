import type { CloneRules } from '../base/serialization/value-format.js';
import type { OpenLink } from './link/link.js';

/**
 * A worker that an add-on provides, and whose tasks run elsewhere. It is the only worker of its pool. It starts with a
 * concurrency of 1, and changes that with `capacity` frames.
 */
export interface ExternalWorker {
  readonly kind: 'external';
  /** Identifies the worker for a journal and for `sharedPool`. */
  readonly name: string;
  /**
   * Called with the options of each pool, stream and call.
   *
   * @throws OptionError: the worker does not support one of them.
   */
  checkOptions(options: object): void;
  links(rules: CloneRules): OpenLink;
}
