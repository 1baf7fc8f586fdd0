// What `rearguard run` says about a TypeScript worker that Node cannot load by itself.

import { detectTool, isTypeScript } from '../../base/loader/typescript.js';
import { resolveWorkerFile } from '../../base/loader/worker-file.js';
import type { SpawnError } from '../../errors.js';
import { hasContent } from './files.js';
import { withoutLogins } from './logins.js';
import type { RunArguments } from './run-arguments.js';

/** Node strips types, unless a flag turns that off. It does not compile syntax such as `enum`. */
const NEEDS_COMPILER: readonly unknown[] = ['ERR_UNKNOWN_FILE_EXTENSION', 'ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX'];

/**
 * Returns the command line that repeats a run with tsx, if the run has failed for lack of a compiler.
 *
 * @param args - the words after `rearguard run`
 */
export function lineWithTsx(
  { cause }: SpawnError,
  { worker, journal }: RunArguments,
  args: readonly string[],
): string | undefined {
  if (!NEEDS_COMPILER.includes((cause as NodeJS.ErrnoException | undefined)?.code)) return undefined;
  const file = resolveWorkerFile(worker);
  // Give no advice if the file is not TypeScript, or if a tool such as tsx or ts-node is already in use.
  if (!isTypeScript(file.pathname) || detectTool(file)) return undefined;
  // If the failed run has created the journal, the same command line would be refused without `--resume`.
  const resume = journal && !journal.resume && hasContent(journal.file) ? ['--resume'] : [];
  // Quoting can change a login beyond recognition, so it is left out first.
  const words = ['node', '--import', 'tsx', process.argv[1] as string, 'run', ...resume, ...args.map(withoutLogins)];
  return words.map(quoteForShell).join(' ');
}

function quoteForShell(word: string): string {
  if (process.platform === 'win32') return /^[\w./:\\-]+$/.test(word) ? word : `"${word.replaceAll('"', '""')}"`;
  return /^[\w./:@=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
