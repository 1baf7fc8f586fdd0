// Kills the worker after its parent exits. It runs in a dedicated thread, because the main thread may be blocked.

import { Socket } from 'node:net';
import { LIFELINE_FD } from '../platform/node/descriptors.js';
import { killSelf } from './preload.js';

/** Time that a worker process has to run its teardown after its parent has exited, in ms. */
const ORPHAN_GRACE_MS = 1_000;

const lifeline = new Socket({ fd: LIFELINE_FD }).on('error', () => undefined);
lifeline.on('close', () => setTimeout(killSelf, ORPHAN_GRACE_MS)).resume();
