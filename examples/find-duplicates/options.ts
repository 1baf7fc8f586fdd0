import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { printable } from './units.js';

const MAX_WORKERS = 256;
const MAX_ROWS = 1000;

export const HELP = `Usage: npm start -- [PATH] [--workers N] [--top K] [--resume]

Lists duplicate files under PATH, and the file types that use the most space.
One pool of workers compresses every file. A second one hashes the files that
have the same size as another.

  PATH           folder to read (default: the node_modules of this project)
  -w, --workers  workers in each pool, 1 to ${MAX_WORKERS} (default: one per core)
  -t, --top      maximum number of rows in a table, 1 to ${MAX_ROWS} (default: 10)
  -r, --resume   resume an interrupted or killed scan of this PATH
  -h, --help     show this help

Ctrl-C stops the run and prints the results so far. A second one exits at once.
Exit code: 0 done, 1 failed, 2 wrong options or PATH, 130 stopped by Ctrl-C.`;

export interface ScanOptions {
  readonly help: boolean;
  readonly root: string;
  readonly workers: number | undefined;
  readonly top: number;
  readonly resume: boolean;
}

/** An option or the PATH is wrong. The message says why. */
export class UsageError extends Error {}

/** @throws UsageError: an unknown or wrong option, or a PATH that is not a folder */
export function readOptions(args: string[]): ScanOptions {
  const { values, positionals } = parsed(args);
  const [path, ...more] = positionals;
  if (more.length > 0) throw new UsageError(`only one PATH is allowed: got ${positionals.map(quoted).join(' and ')}`);
  return {
    help: values.help,
    resume: values.resume,
    workers: values.workers === undefined ? undefined : parseInteger('--workers', values.workers, MAX_WORKERS),
    top: parseInteger('--top', values.top, MAX_ROWS),
    root: values.help ? '' : folder(path ?? fileURLToPath(new URL('../../../node_modules', import.meta.url))),
  };
}

function parsed(args: string[]) {
  try {
    return parseArgs({
      args,
      allowPositionals: true,
      options: {
        workers: { type: 'string', short: 'w' },
        top: { type: 'string', short: 't', default: '10' },
        resume: { type: 'boolean', short: 'r', default: false },
        help: { type: 'boolean', short: 'h', default: false },
      },
    });
  } catch (error) {
    // The first sentence says what is wrong; the rest is about how to pass strange file names.
    throw new UsageError((error as Error).message.split('. ')[0]);
  }
}

function parseInteger(option: string, given: string, max: number): number {
  const value = /^\d+$/.test(given) ? Number(given) : 0;
  if (value >= 1 && value <= max) return value;
  throw new UsageError(`${option} must be an integer from 1 to ${max}: got ${quoted(given)}`);
}

function folder(path: string): string {
  let isFolder: boolean;
  try {
    isFolder = statSync(path).isDirectory();
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw new UsageError(code === 'ENOENT' ? `${quoted(path)} does not exist` : message);
  }
  if (!isFolder) throw new UsageError(`${quoted(path)} is not a folder`);
  return resolve(path);
}

const quoted = (text: string): string => `"${printable(text)}"`;
