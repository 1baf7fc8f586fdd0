/** The key in the environment data under which the loader of a thread finds the URL of its file. A process gets an argument. */
export const FILE = 'rearguard.file';

/** The loader is a property of `process`, because the file may use another copy of this library. */
export const LOADER: symbol = /* @__PURE__ */ Symbol.for('rearguard.loader');

/** What the loader shows to the code that it loads. */
export interface Loader {
  /** The worker file. */
  readonly url: URL;
  /** Takes a call of `exposeSolver` or the like. If that call counts, `begin` is called. */
  offer(begin: () => void, isOwn: boolean): void;
  /** Whether the worker file is behind the call that is under way, rather than a worker file that it imports. */
  isOwnCall(): boolean;
}

/** Undefined if the worker file is the entry of this thread or process. */
export const currentLoader = (): Loader | undefined => Reflect.get(process, LOADER);
