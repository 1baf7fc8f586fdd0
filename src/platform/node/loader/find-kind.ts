import type { Foreign } from '../../../base/interop/foreign-solver.js';
import { hasDefaultFunction } from './plain-module.js';

/** Named exports may be the helpers of a file whose call of `exposeSolver` is under way. It gets so many ms. */
const PATIENCE_MS = 250;
/** Time after which a file that has loaded and offers nothing gets a warning, in ms. */
const WARNING_MS = 900;

/** Called before the file is loaded. It calls `found` when the file shows that it is of its kind, however late. */
export type Watcher = (found: (foreign: Foreign) => void) => void;

/** What `findKind` does with a file, and with the worker in which it is loaded. */
export interface KindSearch {
  /** The text of the file says that a watcher will find it. */
  readonly isAnnounced: boolean;
  readonly watchers: readonly Watcher[];
  /** Loads the file. `offer` takes the calls of `exposeSolver` that it makes, at any time. */
  load(offer: (begin: () => void) => void): Promise<unknown>;
  functionsOf(module: unknown): Promise<Foreign | undefined>;
  /** Resolves when nothing is pending, or after `ms`. */
  idle(ms: number): Promise<void>;
  /** Runs `work` after `ms`, if the worker lives that long. */
  later(work: () => void, ms: number): void;
  warn(): void;
}

/**
 * Loads a file and finds out its kind. What a watcher finds counts first. Then come a default function, a call of
 * `exposeSolver`, which an imported file may have made, and named exports. If there is none of these, the promise stays
 * pending, and a worker that has nothing else to do ends.
 *
 * @returns the functions of a foreign file, or what lets one of our own begin
 */
export function findKind(search: KindSearch): Promise<Foreign | (() => void)> {
  return new Promise((resolve, reject) => {
    let watched: Foreign | undefined;
    let offered: (() => void) | undefined;
    let isLoaded = false;
    let kind: Foreign | (() => void) | undefined;
    const choose = (plain?: Foreign): void => {
      if (isLoaded) kind ??= watched ?? offered ?? plain;
      if (kind) resolve(kind);
    };
    for (const watch of search.watchers) {
      watch((foreign) => {
        watched = foreign;
        choose();
      });
    }
    const examine = async (module: unknown): Promise<void> => {
      if (hasDefaultFunction(module)) offered = undefined;
      const plain = watched || offered ? undefined : await search.functionsOf(module);
      if (plain?.main) offered = undefined;
      isLoaded = true;
      choose(search.isAnnounced || !plain?.main ? undefined : plain);
      if (kind) return;
      search.later(() => kind || search.warn(), WARNING_MS);
      if (!plain) return;
      await search.idle(search.isAnnounced ? Number.POSITIVE_INFINITY : PATIENCE_MS);
      choose(plain);
    };
    const offer = (begin: () => void): void => {
      offered = begin;
      choose();
    };
    search.load(offer).then(examine).catch(reject);
  });
}
