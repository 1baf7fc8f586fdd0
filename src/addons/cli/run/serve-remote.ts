import { firstValueFrom } from 'rxjs';
import { PoolClosedError } from '../../../base/errors/error-classes.js';
import { MAX_DELAY_MS } from '../../../platform/option-rules.js';
import { createPool, drainOnSignals } from '../../../pool/extension.js';
import { serve } from '../../nats/remote/serve.js';
import { connectionOptions } from '../queue/connection-options.js';
import { adaptWorker } from './adapt-worker.js';
import { checkWorkerFile } from './input-files.js';
import type { NatsAddress, RunArguments } from './run-arguments.js';
import { TerminalOutput } from './terminal-output.js';

/** `rearguard run --serve`: solves the tasks of `remote` callers until a signal arrives, which sets the exit code. */
export async function serveCallers({ servers, name, login, replicas }: NatsAddress, args: RunArguments): Promise<void> {
  checkWorkerFile(args.worker);
  const connection = connectionOptions(servers, login, process.env);
  const { size, concurrencyPerWorker, isolation, recycle, rate, timeout } = args.options;
  const terminal = new TerminalOutput(args.progress);
  const pool = createPool(adaptWorker(args), {
    size,
    concurrencyPerWorker,
    isolation,
    recycle,
    rate,
    timeout,
  });
  drainOnSignals(pool, { timeout: MAX_DELAY_MS, signals: ['SIGTERM', 'SIGINT', 'SIGHUP'] });

  const log = (text: string): void => void terminal.messages.line(`rearguard run: ${text}`);
  // A closed log must not stop the machine from serving.
  terminal.stderr.on('error', () => undefined);
  terminal.announceInterrupt(pool);
  try {
    // A machine whose worker file does not load must not take any tasks.
    await pool.waitUntilReady();
    const server = serve(pool, { connection, name, replicas });
    await Promise.race([server.ready, server.closed]);
    const { workers } = await firstValueFrom(pool.status$);
    const size = workers.filter(({ state }) => state !== 'stopped' && state !== 'lost').length;
    if (pool.isOpen) log(`serving ${name} with ${size} ${size === 1 ? 'worker' : 'workers'}`);
    terminal.watch(pool);
    await server.closed;
  } catch (error) {
    const isInterrupt = error instanceof PoolClosedError || (error as Error).name === 'AbortError';
    if (!isInterrupt) throw error;
  } finally {
    await pool.close().finally(() => terminal.end());
  }
}
