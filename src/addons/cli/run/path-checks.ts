// Checks, before `rearguard run` starts, that its outputs overwrite no other file of the run, and that no worker can
// consume its input.

import { fileURLToPath } from 'node:url';
import { statOf } from '../../../base/platform/node/file-status.js';
import { tryOr } from '../../../utils/try-or.js';
import { followLinks } from '../../journal/storage/paths.js';
import { UsageError } from '../flags.js';
import { STDIN } from '../input/lines.js';
import { previousLettersPath } from '../output/open-files.js';
import { partialPath } from '../output/replaced-file.js';
import type { RunArguments } from './run-arguments.js';

/** A file that a run uses, and its name in error messages. */
interface FileUse {
  readonly name: string;
  /** A path or a file descriptor. */
  readonly file: string | number;
  /**
   * The first three kinds are read. A `stream` is stdout or stderr, and an `option` is a file that is written because
   * of a flag.
   */
  readonly kind: 'tasks' | 'worker' | 'data' | 'stream' | 'option';
}

/** Why a file that the run reads must not be written. */
const OVERWRITE_REASONS: Partial<Record<FileUse['kind'], string>> = {
  tasks: 'the tasks come from this file',
  worker: 'this is the worker file',
  data: 'the workers get their data from this file',
};

/**
 * Checks that no output file is also used for something else, even through a different path.
 *
 * @throws UsageError
 */
export function checkDistinct(args: RunArguments): void {
  const { files, worker, 'worker-data': workerDataFile, journal, output, dead, report } = args;
  // List the files that are read, and then those that are written.
  const uses = files.map(
    (file): FileUse =>
      file === STDIN ? { name: 'standard input', file: 0, kind: 'tasks' } : { name: file, file, kind: 'tasks' },
  );
  uses.push({ name: fileURLToPath(worker), file: fileURLToPath(worker), kind: 'worker' });
  if (workerDataFile) uses.push({ name: `--worker-data ${workerDataFile}`, file: workerDataFile, kind: 'data' });
  const firstWritten = uses.length;
  uses.push(
    { name: 'standard output', file: process.stdout.fd, kind: 'stream' },
    { name: 'standard error', file: 2, kind: 'stream' },
  );
  for (const [option, file] of Object.entries({ journal: journal?.file, output, dead, report })) {
    if (file !== undefined) uses.push({ name: `--${option} ${file}`, file, kind: 'option' });
  }
  const partial = output !== undefined && tryOr(() => partialPath(output));
  if (partial) uses.push({ name: `the partial file of --output ${output}`, file: partial, kind: 'option' });
  const previous = previousLettersPath(args);
  if (previous) uses.push({ name: `the backup of --dead ${dead}`, file: previous, kind: 'option' });
  // A journal has side files: two of SQLite, its lock, and the write-ahead log of `AppendedFile`.
  for (const ending of journal ? ['-wal', '-shm', '.lock', '.writing-results'] : []) {
    uses.push({ name: `the journal's own ${ending} file`, file: `${journal?.file}${ending}`, kind: 'option' });
  }
  // Compare each use with `other`, the first use of the same file.
  const identities = uses.map(({ file }) => identityOf(file));
  for (const [at, { name, kind }] of uses.entries()) {
    const identity = identities[at];
    // There is no conflict if this use only reads, if the file has no identity (a terminal), or if this is its first
    // use. The search comes second, because there may be many thousands of inputs.
    if (at < firstWritten || identity === undefined) continue;
    const other = uses[identities.indexOf(identity)] as FileUse;
    if (other === uses[at]) continue;
    const isRead = other.kind in OVERWRITE_REASONS;
    // Two writers are allowed if they share a pipe, or if they are stdout and stderr, which after `2>&1` share their
    // file offset. The streams are listed before the options, so if this use is a stream, the other writer is one too.
    if (!isRead && (identity.startsWith('pipe') || kind === 'stream')) continue;
    const reason = OVERWRITE_REASONS[other.kind] ?? 'one would overwrite the other';
    throw new UsageError(`${name} and ${other.name} are the same file: ${reason}. Write to another one`);
  }
}

/**
 * Checks that worker threads cannot take tasks from the input. They share standard input with the command, and so does
 * every program that they start.
 *
 * @throws UsageError: the workers are threads, and one of the files is standard input, under any name.
 */
export function checkPrivateInput({ files, options }: RunArguments): void {
  if (options.isolation !== 'thread') return;
  // Descriptor 0 is standard input.
  const input = identityOf(0);
  // A named pipe can be standard input too, as in `rearguard run WORKER fifo < fifo`.
  const isShared = (file: string): boolean =>
    STDIN_NAMES.includes(file) || (input?.startsWith('pipe') === true && identityOf(file) === input);
  if (!files.some(isShared)) return;
  throw new UsageError(
    '--isolation thread needs its tasks in a FILE, because a program that a worker starts could consume standard ' +
      'input: name a file, or use --isolation process',
  );
}

const STDIN_NAMES = [STDIN, '/dev/stdin', '/dev/fd/0', '/proc/self/fd/0'];

/**
 * Returns a key that is equal for all paths to a file, even if it does not exist yet. Undefined for terminals and other
 * devices.
 */
function identityOf(file: string | number): string | undefined {
  // If the path cannot be examined, `tryOr` returns undefined. The error is reported later, when the file is opened.
  return tryOr(() => {
    const stats = statOf(file);
    // A file that does not exist yet has no inode, so its resolved path stands in. A descriptor has no path.
    if (!stats) return typeof file === 'string' ? `new ${followLinks(file)}` : undefined;
    // A file system without inode numbers reports 0, which would make all its files look the same.
    if (stats.ino === 0n || !(stats.isFile() || stats.isFIFO())) return undefined;
    return `${stats.isFile() ? 'file' : 'pipe'} ${stats.dev} ${stats.ino}`;
  });
}
