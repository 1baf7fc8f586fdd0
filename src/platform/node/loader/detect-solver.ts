import type { ForeignModule } from '../../../base/interop/plain-function-solver.js';
import type { NoSolverReason } from '../../thread-notices.js';
import type { Loader } from './loader-mark.js';

/**
 * A file that exports functions may still expose a solver from a callback. While it has something pending, such as a
 * timer or a socket, the loader waits this long before it uses the exports, in ms.
 */
const EXPOSE_TIMEOUT_MS = 250;
/** The same for a file that has imported `rearguard/worker` or threads.js, and so is likely to make that call. */
const LIKELY_EXPOSE_TIMEOUT_MS = 5_000;
/** Time after which a file that has loaded and offers nothing gets a warning, in ms. */
const WARNING_MS = 900;

const TOO_LATE =
  'the worker file exposed its solver too late, after the pool had begun to use its exports: make the call while the file loads, with top-level await if necessary';

/** Called before the file is loaded. It calls `found` whenever the file exposes its functions. */
export type Watcher = (found: (foreign: ForeignModule) => void) => void;

/** What `detectSolver` does with a file, and with the worker in which it is loaded. */
export interface SolverSearch {
  /** Watches for `expose` of threads.js. */
  readonly watch: Watcher;
  /** Whether the file has imported `exposeSolver` or `expose`, directly or not. */
  canExpose(): boolean;
  hasMainGuard(): boolean;
  readonly isOwnCall: Loader['isOwnCall'];
  /** Loads the file. `offer` takes the calls of `exposeSolver` that it makes, at any time. */
  load(offer: Loader['offer']): Promise<unknown>;
  functionsOf(module: unknown): Promise<ForeignModule | undefined>;
  /** Resolves to true when nothing is pending, or to false after `ms`. */
  idle(ms: number): Promise<boolean>;
  /** Runs `work` after `ms`, if the worker lives that long. */
  later(work: () => void, ms: number): void;
  warn(reason: NoSolverReason): void;
}

/**
 * Loads a file and determines how it provides its solver. A call of `exposeSolver` in the file itself takes precedence,
 * followed by a call of `expose`, a default function, `exposeSolver` in an imported worker file, and named exports. If
 * there is none of these, the promise stays pending, and a worker that has nothing else to do ends.
 *
 * @returns the functions of a plain module or threads.js worker, or the function that starts an `exposeSolver` worker
 */
export function detectSolver(search: SolverSearch): Promise<ForeignModule | (() => void)> {
  return new Promise((resolve, reject) => {
    let watched: ForeignModule | undefined;
    let own: (() => void) | undefined;
    let imported: (() => void) | undefined;
    let isLoaded = false;
    let hasMain = false;
    let usesExports = false;
    let solver: ForeignModule | (() => void) | undefined;
    const choose = (plain?: ForeignModule): void => {
      if (isLoaded) solver ??= own ?? watched ?? (hasMain ? undefined : imported) ?? plain;
      if (solver) resolve(solver);
    };
    search.watch((foreign) => {
      if (usesExports && search.isOwnCall()) throw new Error(TOO_LATE);
      watched = foreign;
      choose();
    });
    const examine = async (module: unknown): Promise<void> => {
      const plain = watched || own ? undefined : await search.functionsOf(module);
      hasMain = !!plain?.main;
      isLoaded = true;
      choose();
      if (solver) return;
      if (!plain) return search.later(() => solver || search.warn('no-exports'), WARNING_MS);
      const expectsCall = search.canExpose() && !imported;
      const isIdle = await search.idle(expectsCall ? LIKELY_EXPOSE_TIMEOUT_MS : EXPOSE_TIMEOUT_MS);
      choose(plain);
      usesExports = solver === plain;
      if (!usesExports || !expectsCall) return;
      if (search.hasMainGuard()) search.warn('main-guard');
      else if (!isIdle) search.warn('timeout');
    };
    const offer: Loader['offer'] = (begin, isOwn) => {
      if (usesExports && isOwn) throw new Error(TOO_LATE);
      if (isOwn) own = begin;
      else imported = begin;
      choose();
    };
    search.load(offer).then(examine).catch(reject);
  });
}
