import { pathToFileURL } from 'node:url';
import { type ChangedCode, replaceWorkerUrls } from './worker-urls.js';

/** The part of the plugin context that is used. */
export interface WatchContext {
  addWatchFile(file: string): void;
}

/**
 * For dev servers: Node runs the worker file itself, from its source. After an edit of it, the module that opens the pool runs again,
 * and `sharedPool` notices the edit.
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
