import { closeSync } from 'node:fs';
import type { Observable } from 'rxjs';
import { OptionError } from '../../../base/errors/error-classes.js';
import type { Observer } from '../../../base/types/pool-observer.js';
import type { PoolStatus } from '../../../base/types/pool-status.js';
import { openOutput } from './open-output.js';

/** A pool that can be reported on, as returned by `createPool` or `workerPool`. */
export interface Reportable {
  readonly status$: Observable<PoolStatus>;
}

/**
 * Opens `file` and attaches an observer that writes to it. Returns a function that removes it.
 *
 * @throws OptionError: `pool` is not a pool, or the file cannot be written. The pool then has no observer.
 */
export function observeInto(file: string | URL, pool: Reportable, observer: Observer): () => void {
  const { observe } = Object(pool) as { observe?(observer: Observer): () => void };
  if (typeof observe !== 'function') {
    throw new OptionError('pool', pool, 'pool must be the return value of createPool or workerPool');
  }
  closeSync(openOutput(file));
  return observe.call(pool, observer);
}
