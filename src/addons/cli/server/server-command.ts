import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { RearguardError } from '../../../base/errors/error-classes.js';
import { asText, type ListenAddress, listenAddress, UsageError } from '../command-line.js';
import { flag, helpOf, parseCommandLine, toggle } from '../flags.js';
import { printFailure } from '../print-failure.js';
import { findServer, type ServerProgram } from './find-server.js';

const LOOPBACK = /^(127(\.\d+){3}|localhost|::1)$/;

const FLAGS = {
  listen: flag(listenAddress, '[ADDRESS]:PORT', 'port 0 picks a free port (default 127.0.0.1:4222)'),
  dir: flag(asText, 'FOLDER', 'storage directory (default: a temporary folder)'),
  help: toggle(),
};

const HELP = `rearguard server  starts a nats-server with JetStream, for development
${helpOf(FLAGS, 27)}
It uses NATS_SERVER_BIN, or nats-server from the PATH or ~/.cache/rearguard.
The server has no authentication, so it listens on this machine only.
Exit code: 0 stopped by a signal, 1 no server or it failed, 2 usage error.`;

/** `rearguard server`: runs a nats-server until a signal arrives, and sets the exit code of the process. */
export async function serverCommand(args: readonly string[]): Promise<void> {
  let temporary: string | undefined;
  try {
    const { flags } = parseCommandLine(args, FLAGS, false);
    if (flags.help) return void process.stdout.write(`${HELP}\n`);
    const at = flags.listen ?? { address: '127.0.0.1', port: 4222 };
    if (!LOOPBACK.test(at.address)) {
      throw new UsageError(
        '--listen must be 127.0.0.1, localhost or [::1], because this server has no authentication: got ' +
          `${at.address}. To accept remote connections, run nats-server yourself with authentication`,
      );
    }
    const program = findServer(process.env);
    const folder = flags.dir ? resolve(flags.dir) : mkdtempSync(join(tmpdir(), 'rearguard-server-'));
    if (!flags.dir) temporary = folder;
    await runServer(program, at, folder, (address) => {
      const kept = temporary ? 'until it stops; --dir FOLDER keeps them longer' : `in ${folder}`;
      process.stdout.write(`nats-server ${program.version} is ready at nats://${address}\nIt keeps queues ${kept}\n`);
    });
  } catch (error) {
    process.exitCode = printFailure('rearguard server', error);
  } finally {
    if (temporary) rmSync(temporary, { recursive: true, force: true });
  }
}

/** Resolves when a signal has stopped the server. Of its log, only warnings and errors are shown. */
async function runServer(
  { file }: ServerProgram,
  { address, port }: ListenAddress,
  folder: string,
  onReady: (address: string) => void,
): Promise<void> {
  // For nats-server, port 0 is the default port and -1 is a free one.
  const args = ['--jetstream', '--store_dir', folder, '--addr', address, '--port', `${port || -1}`];
  const server = spawn(file, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  const stop = (): void => void server.kill('SIGINT');
  for (const event of ['SIGINT', 'SIGTERM', 'SIGHUP', 'exit']) process.on(event, stop);
  let listening = '';
  let fatal: string | undefined;
  createInterface({ input: server.stderr }).on('line', (line) => {
    const [, level, text = line] = /\[([A-Z]{3})\] (.*)/.exec(line) ?? [];
    listening = /client connections on (\S+)/.exec(text)?.[1] ?? listening;
    if (text === 'Server is ready') onReady(listening);
    else if (level === 'FTL') fatal = text;
    else if (level !== 'INF') process.stderr.write(`nats-server: ${text}\n`);
  });
  const [code, signal] = await once(server, 'close');
  if (server.killed || code === 0) return;
  if (fatal?.includes('address already in use')) {
    throw new RearguardError(`port ${port} is in use, perhaps by a nats-server: choose another with --listen :PORT`);
  }
  throw new RearguardError(`nats-server ended with ${signal ?? `code ${code}`}${fatal ? `: ${fatal}` : ''}`);
}
