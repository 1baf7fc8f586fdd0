import { UsageError, wholeNumber } from '../command-line.js';
import { CONNECTION_FLAGS } from '../host/connection-flags.js';

/** When a run ends because of failures, in the terms of GNU parallel. */
export interface Halt {
  /** Whether the commands that run are ended, or may finish. */
  readonly isNow: boolean;
  /** Number of failed commands. */
  readonly failures: number;
}

/** The command that `rearguard run -- PROGRAM ARG…` starts for each line. */
export interface Program {
  /** The program and its arguments, with placeholders. */
  readonly words: readonly string[];
  /** Whether the words are a script for `sh`. */
  readonly isScript: boolean;
  /** All of it as one would type it. It names the job. */
  readonly text: string;
  readonly halt: Halt | undefined;
}

/** Separates the command from the arguments before it. `--halt` gets its value, which may be left out. */
export function splitAtCommand(args: readonly string[]): { own: string[]; words: string[] | undefined } {
  const at = args.indexOf('--');
  const own = (at < 0 ? args : args.slice(0, at)).map((arg, index) =>
    arg === '--halt' && !/^(now|soon|never)(,|$)/.test(args[index + 1] ?? '') ? '--halt=soon' : arg,
  );
  return { own, words: at < 0 ? undefined : args.slice(at + 1) };
}

/** `now`, `soon,fail=3`. */
export function haltOf(text: string, name: string): Halt {
  const [, when, failures = '1'] = /^(now|soon)(?:,fail=([1-9]\d*))?$/.exec(text) ?? [];
  if (when) return { isNow: when === 'now', failures: wholeNumber(failures, name) };
  throw new UsageError(`--${name} must stand alone, or be like now or soon,fail=3: got ${JSON.stringify(text)}`);
}

const ONLY_FOR_WORKERS = 'nats name on solver spread window concurrency isolation recycle key priority id repeated-ids';

/** @throws UsageError: there is no program, or an option does not fit. */
export function programOf(
  words: readonly string[] | undefined,
  given: { readonly shell?: boolean | undefined; readonly halt?: Halt | undefined },
  firstFile = '',
): Program | undefined {
  const misplaced = (
    words ? [...ONLY_FOR_WORKERS.split(' '), ...Object.keys(CONNECTION_FLAGS)] : ['shell', 'null', 'halt']
  ).find((name) => name in given);
  if (misplaced) throw new UsageError(`--${misplaced} ${words ? 'is for a WORKER, not for' : 'needs'} -- PROGRAM ARG…`);
  if (!words) return undefined;
  if (/\.[cm]?[jt]s$/.test(firstFile)) throw new UsageError(`give either the worker file ${firstFile} or -- PROGRAM`);
  if (!words[0]) throw new UsageError('PROGRAM is missing after --, as in: rearguard run -- gzip -k {}');
  for (const word of words) {
    const [unknown] = /(?<!\$)\{[#%]\}|^::::?\+?$/.exec(word) ?? [];
    if (unknown)
      throw new UsageError(`${unknown} of GNU parallel is not known: give lines, and use {} {.} {/} {//} {/.}`);
    // Node has put this character in the place of such bytes.
    if (word.includes('\ufffd')) throw new UsageError(`only the input may have bytes that are not UTF-8: got ${word}`);
  }
  const isScript = given.shell ?? false;
  const text = isScript ? `--shell ${quoted(words.join(' '))}` : words.map(quoted).join(' ');
  return { words, isScript, text, halt: given.halt };
}

const quoted = (word: string): string =>
  /^[\w%+,./:=@{}-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
