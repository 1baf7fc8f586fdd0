import { createHash } from 'node:crypto';
import { readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { canRead, sampleOf } from '../../base/protocol/serializer-sample.js';
import type { Sample } from '../../base/protocol/worker-frames.js';
import type { Serializer } from '../../base/serialization/serializer.js';
import type { StreamInfo } from '../../pool/extension.js';
import { fromText, toText } from './values/value-text.js';

/** What produced the outcomes of a journal. */
export interface Job {
  /** The name of the worker in messages. */
  readonly worker: string;
  /** Two workers are the same if they share an alias. */
  readonly aliases: readonly string[];
  readonly solver?: string | undefined;
  /** The option `job`. */
  readonly text: string;
  /** A value that the serializer has encoded, to detect a different serializer. */
  readonly sample?: string | undefined;
}

/** What a bundler puts before the extension: 8 letters and digits of Rollup, Vite or esbuild, or hexadecimal of webpack. */
const HASH = /[.-]([\w-]{8}|[\da-f]{9,})(?=\.[cm]?js$)/;
/** Words and dates do not look like this: two capitals, a capital and a digit, or hexadecimal with both kinds of digit. */
const RANDOM = /[A-Z].*[A-Z\d]|\d.*[A-Z]|^(?=.*\d)(?=.*[a-f])[\da-f]+$/;

/**
 * Returns the job of a stream.
 *
 * @param path - the journal as the user calls it
 * @param real - where it is
 */
export function jobOf({ poolOptions, options }: StreamInfo, text: string, path: string, real: string): Job {
  const { worker } = poolOptions;
  const url = worker.kind === 'url' ? worker.url : undefined;
  const rest = {
    solver: options.solver,
    text,
    sample: poolOptions.serializer && toText(sampleOf(poolOptions.serializer, 'pool')),
  };
  if (url?.protocol === 'file:')
    return { ...fileOf(fileURLToPath(url), dirname(resolve(path)), dirname(real)), ...rest };
  // Nothing tells a function that was mended from another one.
  let name = worker.kind === 'external' ? worker.name : 'a function';
  if (url) name = `the code ${createHash('sha256').update(url.href).digest('hex').slice(0, 8)}`;
  return { worker: name, aliases: [name], ...rest };
}

export const isSameJob = (one: Job, other: Job): boolean =>
  one.text === other.text && one.solver === other.solver && one.aliases.some((each) => other.aliases.includes(each));

/** Returns a job in words, such as `resize.worker.js, solver "small", --id sku`. */
export const jobName = ({ worker, solver, text }: Job): string =>
  [worker, solver !== undefined && `solver ${JSON.stringify(solver)}`, text].filter(Boolean).join(', ');

/**
 * A worker file is the same if one of its paths is: the whole path, that from the journal, or that in its package. So
 * the journal may move, the project, or both. The path as it was given counts too, because a link to a folder may lead
 * to each new release.
 */
function fileOf(given: string, folder: string, realFolder: string): Pick<Job, 'worker' | 'aliases'> {
  const real = attempt(() => realpathSync(given)) ?? given;
  const linked = join(dirname(given), basename(real));
  const near = relative(realFolder, real);
  const paths = [real, linked, near, relative(folder, linked), pathInPackage(real) ?? real];
  const aliases = paths.map((each) =>
    each.replaceAll(sep, '/').replace(HASH, (whole, hash: string) => (RANDOM.test(hash) ? '' : whole)),
  );
  return { worker: near.startsWith(join('..', '..')) ? real : near, aliases: [...new Set(aliases)] };
}

/** Returns the name of the nearest package that has one, and the path in it. */
function pathInPackage(file: string): string | undefined {
  for (let folder = dirname(file); ; folder = dirname(folder)) {
    const name: unknown = attempt(() => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).name);
    if (typeof name === 'string') return `${name}:${relative(folder, file)}`;
    if (dirname(folder) === folder) return undefined;
  }
}

function attempt<V>(read: () => V): V | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

export const OTHER_SERIALIZER = 'this journal was written with another option serializer: give the same';

/** Whether a serializer reads what a job has stored. What was stored without one can be read with any. */
export const canReadJob = (serializer: Serializer | undefined, job: Job | undefined): boolean =>
  !job?.sample || canRead(serializer, fromText(JSON.parse(job.sample)) as Sample, 'pool');
