import process from 'node:process';
import { distinctUntilChanged, map, of } from 'rxjs';
import { drainOn, signals } from '#platform';
import type { HostStatus } from '../../../base/contract/pool-status.js';
import { LONGEST_MS } from '../../../platform/option-rules.js';
import type { HostLifecycle } from '../../nats/host/host-lifecycle.js';
import type { WorkerHost } from '../../nats/host/host-types.js';
import { serveWorkers } from '../../nats/serve-workers.js';
import { printFailure } from '../print-failure.js';
import { checkWorkerFile } from '../run/input-files.js';
import { connectionOptions } from './connection-options.js';
import { readArguments } from './host-arguments.js';

const number = (value: number): string => value.toLocaleString('en-US');

/** Returns the line to print when the host enters a phase, or undefined for none. */
function phaseMessage({ phase, host, slots, done, failed, busyMs }: HostStatus): string | undefined {
  if (phase === 'connecting') return undefined;
  if (phase === 'waiting') return `${host}: waiting for a controller`;
  if (phase === 'serving') return `${host}: serving, ${number(slots)} ${slots === 1 ? 'slot' : 'slots'}`;
  if (phase === 'leaving') return `${host}: leaving`;
  const sum = `${number(done)} tasks, ${number(failed)} of them failed, ${(busyMs / 1000).toFixed(1)} s of work`;
  return `${host}: ${phase}, ${sum}`;
}

function printPhases(host: WorkerHost): void {
  const phases$ = host.status$.pipe(
    distinctUntilChanged((a, b) => a.phase === b.phase),
    map(phaseMessage),
  );
  phases$.subscribe((line) => {
    if (line !== undefined) process.stdout.write(`${line}\n`);
  });
}

async function serve(args: readonly string[]): Promise<void> {
  const { board, ...options } = readArguments(args, (servers, login) => connectionOptions(servers, login, process.env));
  checkWorkerFile(options.worker);
  const host = serveWorkers(options);
  // That nobody reads what it prints is no reason to drop its tasks.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);
  printPhases(host);
  host.logs$.subscribe(({ stream, text }) => process[stream].write(`${text}\n`));
  drainOn(
    {
      isOn$: of(true),
      observe: (observer) => (host as HostLifecycle).observe(observer),
      drain: () => void host.close(),
      terminate: (reason) => void host.terminate(reason),
    },
    { within: LONGEST_MS, signals: ['SIGTERM', 'SIGINT'] },
    signals,
  );
  if (board) {
    const { serveBoard } = await import('../../monitor/board/serve-board.js');
    const { url } = await serveBoard(host, { ...board, name: options.name }).catch(async (error) => {
      await host.terminate();
      throw error;
    });
    process.stdout.write(`${host.host}: board at ${url}\n`);
  }
  await host.closed;
}

/** Runs the command, which was called by this name, and ends the process. */
export const runHost = (args: readonly string[], name: string): Promise<never> =>
  serve(args).then(
    () => process.exit(0),
    (error: unknown) => process.exit(printFailure(name, error)),
  );
