import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

/** The NATS server between the controller and the hosts. */
export interface Server {
  readonly url: string;
  readonly origin: 'an existing' | 'a new';
  close(): Promise<void>;
}

const COMMAND = new URL('dist/node/command/rearguard.js', import.meta.resolve('rearguard/package.json'));

/** Returns the server at `NATS_URL`, or runs `rearguard server`. Returns undefined if that fails; it has then said why. */
export async function findServer(): Promise<Server | undefined> {
  if (process.env.NATS_URL) return { url: process.env.NATS_URL, origin: 'an existing', close: async () => {} };
  const child = spawn(process.execPath, [fileURLToPath(COMMAND), 'server', '--listen', ':0'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  const close = async () => {
    child.kill();
    await exited;
  };
  process.once('exit', close);
  for await (const line of createInterface({ input: child.stdout })) {
    const url = /nats:\/\/\S+/.exec(line)?.[0];
    if (url) return { url, origin: 'a new', close };
  }
  return undefined;
}
