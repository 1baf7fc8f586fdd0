import { setTimeout } from 'node:timers/promises';
import type { Worker } from 'node:worker_threads';
import { RearguardError } from '../../../base/errors/error-classes.js';
import { type InspectorConnection, openInspector, type SendCommand } from './worker-inspector.js';

/** A worker that can record its own profile, as in Bun and in newer versions of Node. */
interface Profiled {
  startCpuProfile?(name?: string): Promise<{ stop(): Promise<string> }>;
}

const CANNOT_PROFILE =
  'this process cannot record CPU profiles of its workers: use Node 22 or later, Node 20 without permission flags, or Bun';

/**
 * Records what a worker runs for `ms` milliseconds, even during a synchronous task.
 *
 * @returns the text of a `.cpuprofile` file.
 * @throws RearguardError: this runtime cannot do that, or the worker ended too early.
 */
export async function profileWorker(worker: Worker, ms: number): Promise<string> {
  // Replies of an idle worker do not keep the process alive.
  const keepAlive = setInterval(() => undefined, 1_000);
  // A connection has only one profile of a worker at a time, so each call has its own.
  const inspector = openInspector();
  try {
    const profile = inspector ? await profileByInspector(worker, inspector, ms) : await profileByWorker(worker, ms);
    if (profile === undefined) throw new RearguardError('the worker ended before its profile was complete');
    return profile;
  } finally {
    inspector?.close();
    clearInterval(keepAlive);
  }
}

/** A worker answers the inspector even while it runs a long synchronous task. */
async function profileByInspector(
  worker: Worker,
  inspector: InspectorConnection,
  ms: number,
): Promise<string | undefined> {
  const ending = new AbortController();
  const { signal } = ending;
  const end = (): void => ending.abort();
  const ended = new Promise<undefined>((resolve) => {
    signal.addEventListener('abort', () => resolve(undefined), { once: true });
  });
  const record = async (send: SendCommand): Promise<string> => {
    await send('Profiler.enable');
    await send('Profiler.start');
    await setTimeout(ms, undefined, { signal });
    const { profile } = await send<{ profile: object }>('Profiler.stop');
    return JSON.stringify(profile);
  };
  worker.once('exit', end);
  // The worker may have ended before there was a listener.
  if (worker.threadId === -1) end();
  try {
    return await Promise.race([ended, attached(worker.threadId, inspector).then(record)]);
  } finally {
    worker.removeListener('exit', end);
  }
}

/** Some versions of Node attach running workers at once, others a little later. */
async function attached(threadId: number, { sendTo, onAttached }: InspectorConnection): Promise<SendCommand> {
  return (
    sendTo(threadId) ??
    new Promise((resolve) => {
      onAttached(() => {
        const send = sendTo(threadId);
        if (send) resolve(send);
      });
    })
  );
}

async function profileByWorker(worker: Worker & Profiled, ms: number): Promise<string | undefined> {
  if (!worker.startCpuProfile) throw new RearguardError(CANNOT_PROFILE);
  const start = async (name?: string) => worker.startCpuProfile?.(name);
  try {
    // Node 22 requires a name, and newer versions refuse one.
    const recording = await start().catch(() => start('rearguard'));
    await setTimeout(ms);
    return await recording?.stop();
  } catch {
    return undefined;
  }
}
