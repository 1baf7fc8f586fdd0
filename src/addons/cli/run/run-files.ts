import { type BigIntStats, lstatSync, readlinkSync, realpathSync, rmSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { UsageError } from '../command-line.js';
import { STDIN } from './input-files.js';
import { AppendedFile, type OutputFile, ReplayedFile, type WriteAheadLog } from './output-files.js';
import { stdinFd } from './redirect-stdio.js';
import type { RunArguments } from './run-arguments.js';
import { statOf } from './stat.js';

/** A file that a run uses, and its name in error messages. */
interface Use {
  readonly name: string;
  readonly file: string | number;
  readonly kind: 'tasks' | 'worker' | 'stream' | 'option';
}

const ADVICE = { tasks: 'the tasks come from this file', worker: 'this is the worker file' };

/**
 * Checks that no output file is also used for something else, even through a different path.
 *
 * @throws UsageError
 */
export function checkDistinct({ files, worker, journal, output, dead, report, trace }: RunArguments): void {
  const uses = files.map(
    (file): Use =>
      file === STDIN ? { name: 'standard input', file: stdinFd(), kind: 'tasks' } : { name: file, file, kind: 'tasks' },
  );
  uses.push({ name: fileURLToPath(worker), file: fileURLToPath(worker), kind: 'worker' });
  const firstWritten = uses.length;
  uses.push(
    { name: 'standard output', file: process.stdout.fd, kind: 'stream' },
    { name: 'standard error', file: 2, kind: 'stream' },
  );
  for (const [option, file] of Object.entries({ journal: journal?.file, output, dead, report, trace })) {
    if (file !== undefined) uses.push({ name: `--${option} ${file}`, file, kind: 'option' });
  }
  for (const ending of journal ? ['-wal', '-shm', '.lock', '.writing-results', '.writing-dead'] : []) {
    uses.push({ name: `the journal's own ${ending} file`, file: `${journal?.file}${ending}`, kind: 'option' });
  }
  const identities = uses.map(({ file }) => identityOf(file));
  for (const [at, { name, kind }] of uses.entries()) {
    const identity = identities[at];
    const other = uses[identities.indexOf(identity)] as Use;
    if (at < firstWritten || identity === undefined || other === uses[at]) continue;
    const isRead = other.kind === 'tasks' || other.kind === 'worker';
    // Several writers may share a pipe. After `2>&1`, stdout and stderr also share their file offset.
    if (!isRead && (identity.startsWith('pipe') || kind === 'stream')) continue;
    const reason = isRead ? ADVICE[other.kind] : 'one would overwrite the other';
    throw new UsageError(`${name} and ${other.name} are the same file: ${reason}. Write to another one`);
  }
}

/**
 * Returns a key that is equal for all paths to a file, even if it does not exist yet. Undefined for terminals and other
 * devices.
 */
function identityOf(file: string | number): string | undefined {
  try {
    const stats: BigIntStats | undefined = statOf(file);
    if (!stats) return `new ${futurePath(file as string)}`;
    // Some file systems have no inode numbers.
    if (stats.ino === 0n || !(stats.isFile() || stats.isFIFO())) return undefined;
    return `${stats.isFile() ? 'file' : 'pipe'} ${stats.dev} ${stats.ino}`;
  } catch {
    // The error is reported later, when the file is opened.
    return undefined;
  }
}

/** Returns where a missing file would be created. Its name may be a dangling symbolic link. */
function futurePath(path: string): string {
  const directory = realpathSync(dirname(path));
  const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink();
  return isLink ? futurePath(resolve(directory, readlinkSync(path))) : join(directory, basename(path));
}

/** Whether the file exists and is not empty. */
export const hasContent = (file: string): boolean => (statOf(file)?.size ?? 0) > 0;

export const walOf = ({ journal }: RunArguments, what: 'results' | 'dead'): WriteAheadLog | undefined =>
  journal && { path: `${journal.file}.writing-${what}`, isResumed: hasContent(journal.file) };

/** Deletes the side files used to repair partial writes, which are not needed once a run has completed. */
export function removeWalFiles({ journal }: RunArguments): void {
  for (const what of journal ? ['results', 'dead'] : []) rmSync(`${journal?.file}.writing-${what}`, { force: true });
}

/**
 * Opens the results file, which is `--output` or stdout. Returns undefined if stdout is not a regular file.
 *
 * @throws UsageError
 */
export function openResults(args: RunArguments, warn: (message: string) => void): OutputFile | undefined {
  const { output, journal } = args;
  const { fd } = process.stdout;
  if (output === undefined) return statOf(fd)?.isFile() ? new AppendedFile(fd, walOf(args, 'results')) : undefined;
  try {
    if (journal && !hasContent(journal.file) && hasContent(output) && statOf(output)?.isFile()) {
      throw new Error(`it is not empty, and the journal ${journal.file} is new. Remove it, or name another file`);
    }
    const reason = args.options.ordered ? '. With --ordered, that is normal if an earlier run left a task out' : '';
    return new ReplayedFile(output, (message) => warn(message + reason));
  } catch (error) {
    throw new UsageError(`--output: cannot write ${output}: ${(error as Error).message}`);
  }
}
