import { pathToFileURL } from 'node:url';
import { type ChangedCode, replaceWorkerUrls } from './worker-urls.js';

/** The part of the plugin context that is used. */
export interface WatchContext {
  addWatchFile(file: string): void;
}

/**
 * In a dev server, Node runs the worker from its source file. Editing that file reloads the module that creates the
 * pool, and `sharedPool` detects the change.
 */
export const replaceByFileUrls = (
  context: WatchContext,
  code: string,
  module: string,
  include: RegExp | undefined,
): ChangedCode | undefined =>
  replaceWorkerUrls(code, module, include, ({ file }) => {
    context.addWatchFile(file);
    return { text: `new URL(${JSON.stringify(pathToFileURL(file).href)})` };
  });
