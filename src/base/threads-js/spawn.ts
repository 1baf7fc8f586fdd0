// What the main thread uses of threads.js. The builds contain it. In a separate module, it is bundled only if a page
// starts workers.

// @ts-expect-error: threads.js has types only for `require`.
import { spawn, Thread, Transfer } from 'threads';
import type { Threads } from './transport.js';

export const threads: Threads = { spawn, Thread, Transfer };
