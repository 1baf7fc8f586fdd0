import { closeSync } from 'node:fs';
import type { Observable } from 'rxjs';
import { OptionError } from '../../../base/errors/error-classes.js';
import type { Observer } from '../../../base/types/pool-observer.js';
import type { PoolStatus } from '../../../base/types/pool-status.js';
import { openOutput } from './open-output.js';

/** What can be reported on: what `createPool` or `workerPool` returned. */
export interface Reportable {
  readonly status$: Observable<PoolStatus>;
}

/**
 * Adds an observer that writes to a file to a pool. Returns a function that removes it.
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
