// What a pool asks the loader to load, and how the loaded code finds the loader.

import type { ExposeCall } from '../types.js';
import type { TypeScriptTool } from './typescript-tool.js';

/** What the loader is asked to load. */
export interface LoadRequest {
  /** The URL of the worker file. */
  readonly file: string;
  /** Undefined if the file was given to `fromThread` or `fromProcess`, so that it must call `exposeScheduler`. */
  readonly workerId: number | undefined;
  readonly tool: TypeScriptTool | undefined;
  /** The URL of each `WorkerPreload`. */
  readonly preloads: readonly string[];
}

/** The context of a task, as a preload sees it. */
export interface TaskHooks {
  readonly taskId: number;
  /** These are called when the task has ended, before its outcome is sent. */
  beforeOutcome?: readonly (() => void)[] | undefined;
}

type Solve = (task: unknown, context: TaskHooks) => unknown;

/** A module that the loader imports before the worker file. Through it, an add-on can watch what a worker does. */
export interface WorkerPreload {
  wrapSolver(solve: Solve): Solve;
}

/** The key of the `LoadRequest` in the environment data of a thread. A process receives it as an argument. */
export const LOAD_REQUEST = 'rearguard.load';

/** The interface that the loader exposes to the code that it loads. */
export interface Loader {
  /** The worker file. */
  readonly url: URL;
  /** Whether something has imported `rearguard/worker`. */
  isRuntimeImported: boolean;
  /** Receives each call of `exposeSolver` or a related function. Throws if the call comes too late. */
  onCall(call: ExposeCall): void;
}

/** The loader is a property of `process`, because the file may use another copy of this library. */
export const LOADER: symbol = /* @__PURE__ */ Symbol.for('rearguard.loader');

/** Undefined if the worker file is the entry of this thread or process. */
export const currentLoader = (): Loader | undefined => Reflect.get(process, LOADER);
