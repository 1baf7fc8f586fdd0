import type { Foreign } from '../../../base/interop/plain-function-solver.js';
import type { Loader } from './loader-mark.js';

/** Exports may be the helpers of a file whose call of `exposeSolver` is under way. It gets so many ms. */
const EXPOSE_TIMEOUT_MS = 250;
/** Time after which a file that has loaded and offers nothing gets a warning, in ms. */
const WARNING_MS = 900;

/** Called before the file is loaded. It calls `found` when the file shows that it is of its kind, however late. */
export type Watcher = (found: (foreign: Foreign) => void) => void;

/** What `findKind` does with a file, and with the worker in which it is loaded. */
export interface KindSearch {
  /** The text of the file says that it will call `expose` or `exposeSolver`. */
  readonly isAnnounced: boolean;
  readonly watchers: readonly Watcher[];
  /** Loads the file. `offer` takes the calls of `exposeSolver` that it makes, at any time. */
  load(offer: Loader['offer']): Promise<unknown>;
  functionsOf(module: unknown): Promise<Foreign | undefined>;
  /** Resolves when nothing is pending, or after `ms`. */
  idle(ms: number): Promise<void>;
  /** Runs `work` after `ms`, if the worker lives that long. */
  later(work: () => void, ms: number): void;
  warn(): void;
}

/**
 * Loads a file and finds out its kind. What a watcher finds counts first. Then come a call of `exposeSolver` by the file,
 * a default function, such a call by an imported worker file, and named exports. If there is none of these, the promise
 * stays pending, and a worker that has nothing else to do ends.
 *
 * @returns the functions of a foreign file, or what lets one of our own begin
 */
export function findKind(search: KindSearch): Promise<Foreign | (() => void)> {
  return new Promise((resolve, reject) => {
    let watched: Foreign | undefined;
    let own: (() => void) | undefined;
    let imported: (() => void) | undefined;
    let isLoaded = false;
    let hasMain = false;
    let kind: Foreign | (() => void) | undefined;
    const choose = (plain?: Foreign): void => {
      if (isLoaded) kind ??= watched ?? own ?? (hasMain ? undefined : imported) ?? plain;
      if (kind) resolve(kind);
    };
    for (const watch of search.watchers) {
      watch((foreign) => {
        watched = foreign;
        choose();
      });
    }
    const examine = async (module: unknown): Promise<void> => {
      const plain = watched || own ? undefined : await search.functionsOf(module);
      hasMain = !!plain?.main;
      isLoaded = true;
      choose();
      if (kind) return;
      search.later(() => kind || search.warn(), WARNING_MS);
      if (!plain) return;
      await search.idle(search.isAnnounced && !imported ? Number.POSITIVE_INFINITY : EXPOSE_TIMEOUT_MS);
      choose(plain);
    };
    const offer: Loader['offer'] = (begin, isOwn) => {
      if (isOwn) own = begin;
      else imported = begin;
      choose();
    };
    search.load(offer).then(examine).catch(reject);
  });
}
