import { threadsJsListeners } from '../../base/interop/threads-js-listeners.js';

/** The listeners that threads.js has if the program has imported it itself. This module must run before the import of `threads`. */
export const earlierListeners: ReturnType<typeof threadsJsListeners> = threadsJsListeners();
