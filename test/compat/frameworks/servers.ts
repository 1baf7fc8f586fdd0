import { appendFileSync, cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { freePorts } from '../../support/nats/nats-server.mjs';
import { type Running, start, temporaryFolder } from '../../support/programs.js';
import { prepareApp } from './app-copies.mjs';
import { ask, type EntryPoint } from './entry-points.js';

/** How the server of a framework is built and run. Commands are files in `node_modules` with arguments. */
export interface ServerApp {
  /** The folder of the app. */
  readonly name: string;
  readonly build: readonly string[];
  /** The output folder of the build. */
  readonly output: string;
  /** Whether the build includes all of its dependencies. */
  readonly isComplete?: boolean;
  /** Starts the built server, from the folder of the app. */
  readonly start: readonly string[];
  readonly develop: readonly string[];
  /** The folder of `pool.ts`, `describe-primes.ts` and `primes.worker.ts`. */
  readonly sources: string;
  readonly entryPoints: readonly EntryPoint[];
  /** Whether the dev server must be restarted after the worker file is edited. */
  readonly ignoresWorkerEdits?: boolean;
}

const ANSWER = '25 primes, 15 in the first half, 9 in the first quarter';

/** A framework may load a bundle at its first request, so the order decides which bundle opens a pool first. */
const ordersOf = ({ entryPoints }: ServerApp) => [entryPoints, [...entryPoints].reverse()];

/** Builds the app, moves the output to a folder without the sources, and starts a server there for each order. */
export async function runInProduction(app: ServerApp): Promise<void> {
  const folder = prepareApp(app.name);
  const { code, stdout, stderr } = await run(folder, app.build).ended;
  expect(code, `${stdout}${stderr}`).toBe(0);

  const moved = temporaryFolder();
  cpSync(join(folder, app.output), join(moved, app.output), { recursive: true });
  if (!app.isComplete) {
    cpSync(join(folder, 'package.json'), join(moved, 'package.json'));
    symlinkSync(join(folder, 'node_modules'), join(moved, 'node_modules'), 'junction');
  }
  for (const order of ordersOf(app)) {
    const [port] = await freePorts(1);
    const origin = `http://localhost:${port}`;
    // Without the header, SvelteKit assumes HTTPS, and rejects the form as coming from another site.
    const server = run(moved, app.start, { PORT: `${port}`, PROTOCOL_HEADER: 'x-forwarded-proto' });
    await expectAnswers(origin, order, ANSWER);
    await stop(server);
  }
}

/** Starts a dev server for each order, and edits the pool's module, its options and the worker file. */
export async function runInDevelopment(app: ServerApp): Promise<void> {
  for (const order of ordersOf(app)) {
    const folder = prepareApp(app.name);
    const sources = join(folder, app.sources);
    const pool = join(sources, 'pool.ts');
    addProbe(sources);
    const [port] = await freePorts(1);
    const origin = `http://localhost:${port}`;
    const server = run(folder, [...app.develop, '--port', `${port}`]);
    const answers = await expectAnswers(origin, order, `${ANSWER}, version 1`);
    const threads = Math.max(...answers.map(threadsIn));
    expect(threads).toBeGreaterThan(0);

    const expectReload = async (expected: string) => {
      await expectAnswers(origin, order, expected);
      // The threads of any pool that was replaced have ended.
      await expect.poll(async () => threadsIn(await ask(origin, 'route'))).toBeLessThanOrEqual(threads);
    };
    edit(pool, 'version 1', 'version 2');
    await expectReload(`${ANSWER}, version 2`);
    edit(pool, 'version 2', 'version 3');
    edit(pool, 'maxQueue: 10', 'maxQueue: 20');
    await expectReload(`${ANSWER}, version 3`);
    if (!app.ignoresWorkerEdits) {
      edit(join(sources, 'primes.worker.ts'), 'return primes', 'return -primes');
      await expectReload('-25 primes, -15 in the first half, -9 in the first quarter');
    }
    await stop(server);
  }
}

/**
 * Waits until each entry point in turn gives the expected answer, and then asks each again, because loading a later one
 * may have broken it. Returns the second answers.
 */
async function expectAnswers(origin: string, order: readonly EntryPoint[], expected: string): Promise<string[]> {
  for (const entryPoint of order) {
    await expect.poll(() => ask(origin, entryPoint), { message: `the ${entryPoint}` }).toContain(expected);
  }
  const answers: string[] = [];
  for (const entryPoint of order) {
    answers.push(await ask(origin, entryPoint));
    expect(answers.at(-1), `the ${entryPoint}, in the order ${order.join(', ')}`).toContain(expected);
  }
  return answers;
}

/** Makes each answer end with the version of the pool's module and the number of threads. A pool gets one thread. */
function addProbe(sources: string): void {
  const [pool, user] = [join(sources, 'pool.ts'), join(sources, 'describe-primes.ts')];
  edit(pool, 'createPool(worker)', 'createPool(worker, { size: 1, idleTimeout: 1_000, maxQueue: 10 })');
  appendFileSync(
    pool,
    "export const probe = () => ', version 1, threads ' + process.report.getReport().workers.length;",
  );
  edit(user, '{ pool }', '{ pool, probe }');
  edit(user, 'quarter`', 'quarter` + probe()');
}

const threadsIn = (answer: string): number => Number(answer.match(/threads (\d+)/)?.[1]);

const run = (folder: string, [file = '', ...args]: readonly string[], settings?: Record<string, string>): Running =>
  start(process.execPath, [file, ...args], folder, {
    ASTRO_TELEMETRY_DISABLED: '1',
    NEXT_TELEMETRY_DISABLED: '1',
    NUXT_TELEMETRY_DISABLED: '1',
    ...settings,
  });

/** Also waits for the processes that it has started. */
async function stop(server: Running): Promise<void> {
  server.signal('SIGTERM');
  // The Nuxt dev server sometimes closes its port without exiting.
  const force = setTimeout(() => server.signal('SIGKILL'), 10_000);
  await server.ended.finally(() => clearTimeout(force));
}

function edit(file: string, before: string, after: string): void {
  const code = readFileSync(file, 'utf8');
  expect(code).toContain(before);
  writeFileSync(file, code.replace(before, after));
}
