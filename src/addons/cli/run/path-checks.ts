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
  const firstUses = new Map<string, FileUse>();
  /** Compares a use of a path or a descriptor with the first use of the same file. */
  const use = (name: string, file: string | number, kind: FileUse['kind'] = 'option'): void => {
    const identity = identityOf(file);
    if (identity === undefined) return;
    const current = { name, kind };
    const first = firstUses.getOrInsert(identity, current);
    if (first === current || kind in OVERWRITE_REASONS) return;
    const isRead = first.kind in OVERWRITE_REASONS;
    // Two writers are allowed if they share a pipe, or if they are stdout and stderr, which after `2>&1` share their
    // file offset. The streams come before the options, so if this use is a stream, the other writer is one too.
    if (!isRead && (identity.startsWith('pipe') || kind === 'stream')) return;
    const reason = OVERWRITE_REASONS[first.kind] ?? 'one would overwrite the other';
    throw new UsageError(`${name} and ${first.name} are the same file: ${reason}. Write to another one`);
  };

  // The files that are read come first.
  for (const file of files) {
    if (file === STDIN) use('standard input', 0, 'tasks');
    else use(file, file, 'tasks');
  }
  use(fileURLToPath(worker), fileURLToPath(worker), 'worker');
  if (workerDataFile) use(`--worker-data ${workerDataFile}`, workerDataFile, 'data');

  use('standard output', process.stdout.fd, 'stream');
  use('standard error', 2, 'stream');
  for (const [option, file] of Object.entries({ journal: journal?.file, output, dead, report })) {
    if (file !== undefined) use(`--${option} ${file}`, file);
  }
  const partial = output !== undefined && tryOr(() => partialPath(output));
  if (partial) use(`the partial file of --output ${output}`, partial);
  const previous = previousLettersPath(args);
  if (previous) use(`the backup of --dead ${dead}`, previous);
  // A journal has side files: two of SQLite, its lock, and the write-ahead log of `AppendedFile`.
  for (const ending of journal ? ['-wal', '-shm', '.lock', '.writing-results'] : []) {
    use(`the journal's own ${ending} file`, `${journal?.file}${ending}`);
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
