import type { TypeScriptTool } from '../typescript/detect-tool.js';

/** What the loader is asked to load. */
export interface LoadRequest {
  /** The URL of the worker file. */
  readonly file: string;
  /** The file was given to `fromThread`, so it must call `exposeScheduler`. */
  readonly isScheduler: boolean;
  readonly tool: TypeScriptTool | undefined;
}

/** The key of the `LoadRequest` in the environment data of a thread. A process receives it as an argument. */
export const LOAD_REQUEST = 'rearguard.load';

/** The loader is a property of `process`, because the file may use another copy of this library. */
export const LOADER: symbol = /* @__PURE__ */ Symbol.for('rearguard.loader');

/** The interface that the loader exposes to the code that it loads. */
export interface Loader {
  /** The worker file. */
  readonly url: URL;
  /** Called when `rearguard/worker` is imported: a call of `exposeSolver` may follow. */
  runtimeImported(): void;
  /** Registers a call of `exposeSolver` or a related function. `begin` is called if the loader selects it. */
  offer(begin: () => void, isOwn: boolean): void;
  /** Whether the current call comes from the worker file itself, rather than from a worker file that it imports. */
  isOwnCall(): boolean;
}

/** Undefined if the worker file is the entry of this thread or process. */
export const currentLoader = (): Loader | undefined => Reflect.get(process, LOADER);
