/** Runs workers and schedulers on the caller's thread. Browsers use `lazy-inline.ts` instead. */

import { loadedSerializers } from '#platform';
import {
  type PoolSerializer,
  registeredSerializers,
  threadsJsSerializer,
} from '../../../base/interop/threads-js-serializers.js';
import { type OpenBridge, openBridge } from './threads-js-bridge.js';

export { inlineLinks } from './inline-link.js';
export { inlineScheduler } from './inline-scheduler.js';

/** Loads the bridge that runs the worker runtime on behalf of a plain threads.js worker. */
export const loadBridge = async (): Promise<OpenBridge> => openBridge;

/** Returns the serializer of a pool whose worker calls `expose` of threads.js. */
export const registeredSerializer = (spread: boolean | undefined): PoolSerializer =>
  threadsJsSerializer(loadedSerializers?.() ?? registeredSerializers(), spread);
