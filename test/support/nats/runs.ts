import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished } from 'vitest';
import { fixture } from '../mission.js';
import { type NatsChild, natsChild } from './child.js';

/** Short time limits, so that a test takes seconds. */
export const QUICK = { ackWait: 1_000, hostTimeout: 1_000, leaseTimeout: 600 };

export const natsWorker: URL = fixture('nats.worker.mjs');

/** Messages from the controller fixture. */
export type ControllerSays = { phase?: string; done?: number; taken?: number; complete?: boolean; error?: string };

/** Messages from the host fixture. */
export type HostSays = { phase?: string; held?: number; done?: number; closed?: boolean };

/** One run whose controllers and hosts are separate processes. */
export interface Run {
  readonly name: string;
  host(options?: object): NatsChild;
  /** Starts another life of the controller. */
  controller(options?: object): NatsChild;
  /** Results that consumers received: the life of the controller, and the number of the task. */
  results(): { readonly life: number; readonly n: number }[];
  /** Numbers of the tasks that failed, from controllers with `keepGoing`. */
  failures(): number[];
  /** Numbers of the tasks that were begun, once for each execution. */
  executions(): number[];
}

let count = 0;

/** A run of the tasks 0 … `tasks - 1`, which take `ms` each. */
export function distributed(connection: string, { tasks, ms }: { readonly tasks: number; readonly ms: number }): Run {
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-run-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const name = `run-${process.pid}-${++count}`;
  const [results, log, letters] = [join(folder, 'results'), join(folder, 'log'), join(folder, 'letters')];
  let life = 0;
  const lines = (file: string): string[] => (existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n') : []);
  return {
    name,
    host(options = {}) {
      const given = { connection, name, size: 1, concurrency: 8, log, worker: fileURLToPath(natsWorker), ...options };
      return natsChild(fixture('nats-host.mjs'), { args: [JSON.stringify(given)] });
    },
    controller(options = {}) {
      const given = { connection, name, count: tasks, ms, results, letters, life: ++life, ...QUICK, ...options };
      return natsChild(fixture('nats-controller.mjs'), { args: [JSON.stringify(given)] });
    },
    results: () =>
      lines(results).map((line) => {
        const [life, n] = line.split(' ').map(Number);
        return { life: life ?? 0, n: n ?? -1 };
      }),
    failures: () => lines(letters).map(Number),
    executions: () => lines(log).map(Number),
  };
}

/** Checks that no result is lost and that no life of a controller received one twice. Returns how many results more than one life received. */
export function expectExact(run: Run, tasks: number): number {
  const results = run.results();
  expect(new Set(results.map(({ n }) => n))).toEqual(new Set(Array.from({ length: tasks }, (_, n) => n)));
  const inLife = results.map(({ life, n }) => `${life} ${n}`);
  expect(inLife.length - new Set(inLife).size).toBe(0);
  return results.length - tasks;
}

/** Resolves with the error with which a controller or a host ends, as text, or with undefined if it has none. */
export async function failure(child: NatsChild): Promise<string | undefined> {
  const isEnd = (says: object): boolean => 'error' in says || 'complete' in says || 'closed' in says;
  return (await child.message<ControllerSays>(isEnd)).error;
}

/** Waits until the run is complete. A controller with `staysOpen` waits for this call, so a fault cannot come too late. */
export async function complete(controller: NatsChild): Promise<void> {
  controller.send('finish');
  expect(await failure(controller)).toBeUndefined();
}

/** Waits until the controller has received `count` results. */
export const taken = (controller: NatsChild, count: number): Promise<unknown> =>
  controller.message(({ taken = 0 }: ControllerSays) => taken >= count);

export const busy = (host: NatsChild, held = 1): Promise<unknown> =>
  host.message((says: HostSays) => says.phase === 'serving' && (says.held ?? 0) >= held);
