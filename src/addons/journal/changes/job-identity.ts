// Decides whether a journal belongs to the job that opens it.

import { createHash } from 'node:crypto';
import { readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { SerializerSample } from '../../../base/protocol/frames.js';
import { canRead, sampleOf } from '../../../base/protocol/serializer-checks.js';
import type { Serializer } from '../../../base/serialization/serializer.js';
import { tryOr } from '../../../utils/try-or.js';
import type { StreamInfo } from '../../pool-api.js';
import { fromText, toText } from '../storage/values.js';

/** What produced the outcomes of a journal. */
export interface JobIdentity {
  /** The name of the worker in messages. */
  readonly worker: string;
  /** Two workers are the same if they share an alias. The name of a job is the only alias of its worker. */
  readonly aliases: readonly string[];
  readonly solver?: string | undefined;
  /** The option `job`, and the variant of a job of the command. */
  readonly text: string;
  /** A value that the serializer has encoded, to detect a different serializer. */
  readonly sample?: string | undefined;
}

/**
 * Matches a bundler's hash before the extension: 8 characters for Rollup, Vite and esbuild, or hexadecimal for webpack.
 */
const HASH = /[.-]([\w-]{8}|[\da-f]{9,})(?=\.[cm]?js$)/;
/**
 * Distinguishes a hash from a word or a date. A hash has two capitals, a capital and a digit, or hexadecimal with both
 * kinds of digit.
 */
const RANDOM = /[A-Z].*[A-Z\d]|\d.*[A-Z]|^(?=.*\d)(?=.*[a-f])[\da-f]+$/;

/**
 * Returns the job of a stream.
 *
 * @param path - the journal's path as given
 * @param real - its resolved path
 */
export function jobOf(
  { poolOptions, options }: StreamInfo,
  { job, variant = '' }: { readonly job: string; readonly variant?: string | undefined },
  path: string,
  real: string,
): JobIdentity {
  const { worker, aliases } = workerOf(poolOptions.worker, path, real);
  return {
    worker,
    // The option `job` replaces the worker's paths as the identity, so that a named job can resume from another file.
    aliases: job ? [`the job ${job}`] : aliases,
    solver: options.solver,
    // `variant` tells apart jobs with one worker file or name. The `rearguard` command derives it from `--id` and
    // `--worker-data`.
    text: [job, variant].filter(Boolean).join(', '),
    // A later run tries to decode this fixed value, to detect a different serializer. `'pool'` selects the pool's
    // sample value rather than the worker's.
    sample: poolOptions.serializer && toText(sampleOf(poolOptions.serializer, 'pool')),
  };
}

export const isSameJob = (stored: JobIdentity, job: JobIdentity): boolean =>
  stored.text === job.text && isSameSolver(stored, job);

/** Format 1 stored the worker's paths even for a named job, so the alias of the stored name is added here. */
export const isSameSolver = (stored: JobIdentity, job: JobIdentity): boolean =>
  stored.solver === job.solver &&
  [...stored.aliases, `the job ${stored.text}`].some((each) => job.aliases.includes(each));

/** Describes a job, such as `resize.worker.js, solver "small", --id sku`. */
export const jobName = ({ worker, solver, text }: JobIdentity): string =>
  [worker, solver !== undefined && `solver ${JSON.stringify(solver)}`, text].filter(Boolean).join(', ');

export const OTHER_SERIALIZER = 'this journal was written with a different serializer: use the original one';

/** Whether a serializer can decode a job's values. Values stored without a serializer are always readable. */
export const canReadJob = (serializer: Serializer | undefined, job: JobIdentity | undefined): boolean =>
  !job?.sample || canRead(serializer, fromText(JSON.parse(job.sample)) as SerializerSample, 'pool');

type WorkerIdentity = Pick<JobIdentity, 'worker' | 'aliases'>;

/** Identifies a worker by its file, by a hash of any other URL (such as `data:`), or by its name if it is external. */
function workerOf(worker: StreamInfo['poolOptions']['worker'], path: string, real: string): WorkerIdentity {
  const url = worker.kind === 'url' ? worker.url : undefined;
  if (url?.protocol === 'file:') return fileOf(fileURLToPath(url), dirname(resolve(path)), dirname(real));
  // An edited function cannot be distinguished from a different one, so all functions share a name.
  let name = worker.kind === 'external' ? worker.name : 'a function';
  if (url) name = `the code ${createHash('sha256').update(url.href).digest('hex').slice(0, 8)}`;
  return { worker: name, aliases: [name] };
}

/**
 * Identifies a worker file by its absolute path, its path relative to the journal, and its path within its package. Any
 * match is enough, so the journal and the project can both be moved. The unresolved path also counts, because a
 * symbolic link may point to each new release.
 */
function fileOf(given: string, folder: string, realFolder: string): WorkerIdentity {
  // If the file cannot be resolved, as when it is missing, the path is used as given.
  const real = tryOr(() => realpathSync(given)) ?? given;
  // This path keeps any symbolic links among the worker's folders, whereas `real` has them resolved.
  const linked = join(dirname(given), basename(real));
  const fromJournal = relative(realFolder, real);
  // Outside a named package, the last entry repeats `real`, and the `Set` below removes it.
  const paths = [real, linked, fromJournal, relative(folder, linked), pathInPackage(real) ?? real];
  // An alias must survive another operating system and a new build, so it has forward slashes and no bundler's hash.
  // `HASH` also matches a word of eight letters, so a match is removed only if it looks random.
  const aliases = paths.map((each) =>
    each.replaceAll(sep, '/').replace(HASH, (whole, hash: string) => (RANDOM.test(hash) ? '' : whole)),
  );
  // Messages show the relative path, unless it climbs two or more folders.
  return { worker: fromJournal.startsWith(join('..', '..')) ? real : fromJournal, aliases: [...new Set(aliases)] };
}

/** Returns `name:path` for the nearest enclosing package with a name, or undefined if the search reaches the root. */
function pathInPackage(file: string): string | undefined {
  for (let folder = dirname(file); ; folder = dirname(folder)) {
    const name: unknown = tryOr(() => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).name);
    if (typeof name === 'string') return `${name}:${relative(folder, file)}`;
    if (dirname(folder) === folder) return undefined;
  }
}
