import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, isAbsolute, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { RearguardError } from '../../../base/errors/error-classes.js';
import { checkServerVersion, MIN_VERSION } from '../../nats/server-version.js';
import { howToGetServer } from './server-advice.js';

const VERSION_MS = 10_000;

/** A nats-server that is recent enough. */
export interface ServerProgram {
  readonly file: string;
  readonly version: string;
}

/**
 * Returns `NATS_SERVER_BIN` if it is set, otherwise the first nats-server on the PATH or in a cache that is recent enough.
 *
 * @throws RearguardError: there is none. The message says how to get one.
 */
export function findServer(env: NodeJS.ProcessEnv): ServerProgram {
  const { NATS_SERVER_BIN: named } = env;
  const cache = join(env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'rearguard');
  const unusable: string[] = [];
  for (const file of named ? [named] : installed(env.PATH ?? '', cache)) {
    const version = versionOf(file);
    if (version !== undefined && isRecent(version)) return { file, version };
    unusable.push(`${named ? 'NATS_SERVER_BIN=' : ''}${file} ${version ? `is ${version}` : 'does not run'}`);
  }
  const seen = unusable.length > 0 ? ` (${unusable.join(', ')})` : '';
  const advice = named ? 'choose another executable, or unset NATS_SERVER_BIN' : howToGetServer(cache);
  throw new RearguardError(`found no nats-server ${MIN_VERSION} or later${seen}: ${advice}`);
}

function installed(path: string, cache: string): string[] {
  const program = process.platform === 'win32' ? 'nats-server.exe' : 'nats-server';
  // Debian installs it in /usr/sbin, which only root has on the PATH. The last folder is that of `npm run nats:server`.
  const others = [cache, '/usr/sbin', fileURLToPath(new URL('../../../.cache/nats-server', import.meta.url))];
  const folders = new Set([...path.split(delimiter), ...others].filter(isAbsolute));
  return [...folders].map((folder) => join(folder, program)).filter(existsSync);
}

function versionOf(file: string): string | undefined {
  try {
    const output = execFileSync(file, ['--version'], { encoding: 'utf8', stdio: 'pipe', timeout: VERSION_MS });
    return /nats-server\D*(\d\S+)/.exec(output)?.[1];
  } catch {
    return undefined;
  }
}

function isRecent(version: string): boolean {
  try {
    checkServerVersion(version, 'this machine');
    return true;
  } catch {
    return false;
  }
}
