// Turns the settings of Node's `--config-file` into flags, because no API of Node lists them. Node 26 drops them for a
// thread that is given `env` or `execArgv`. See test/upstream/thread-with-options-loses-config-file.sh.

import { existsSync, readFileSync } from 'node:fs';
import { tryOr } from '../../../utils/try-or.js';
import { type Flag, nameOf, parseFlags, toFlags, valueIn } from './flags.js';

/** The namespaces `watch` and `bench` have no settings for a worker. */
interface Config {
  readonly nodeOptions?: object;
  readonly permission?: object;
  readonly test?: object;
  readonly configs?: readonly { readonly nodeVersion: number; readonly config: Config }[];
}

/** In `process.execArgv`, Node has already added the default path to a flag without one. */
const CONFIG_FLAG = /^--(experimental-)?config-file=/;

/** Read at import time, because a program may set the variable later. Deno would ask for a permission. */
const hadNodeOptions = /* @__PURE__ */ (() => !process.versions.deno && 'NODE_OPTIONS' in process.env)();

/** By path. Like the process, its workers do not notice when the file changes. */
const settingsOfFiles = /* @__PURE__ */ new Map<string, Flag[]>();

/**
 * Returns the settings of the last `--config-file` among `flags`.
 *
 * @throws Error: the file cannot be read.
 */
export function configuredFlags(flags: readonly Flag[]): Flag[] {
  const flag = flags.findLast(([word]) => CONFIG_FLAG.test(word));
  if (!flag) return [];
  return settingsOfFiles.getOrInsertComputed(valueIn(flag), (path) => {
    // `trim` removes a byte order mark.
    const file: Config = JSON.parse(readFileSync(path, 'utf8').trim());
    const ofVersion = file.configs?.find(({ nodeVersion }) => process.versions.node.startsWith(`${nodeVersion}.`));
    const { nodeOptions = {}, permission, test } = ofVersion?.config ?? file;
    // Node reads `nodeOptions` as the text of NODE_OPTIONS, with its quotes. If that variable is set, it replaces them,
    // unless it comes from an env file.
    const isReplaced = hadNodeOptions && !flags.some(setsNodeOptions);
    const options = isReplaced ? [] : parseFlags(wordsOf(nodeOptions).join(' '));
    // The namespace `permission` turns its flag on, unless the file sets that flag itself.
    const implied = permission && !('permission' in nodeOptions) ? { permission: true } : {};
    return [...options, ...toFlags(wordsOf({ ...implied, ...permission, ...test }))];
  });
}

const wordsOf = (settings: object): string[] =>
  Object.entries(settings).flatMap(([name, values]) =>
    [values].flat().map((value) => {
      if (typeof value !== 'boolean') return `--${name}=${value}`;
      return value ? `--${name}` : `--no-${name}`;
    }),
  );

/** Whether a flag names an env file with NODE_OPTIONS. One that may not be read counts, so that no permission is lost. */
function setsNodeOptions(flag: Flag): boolean {
  if (!nameOf(flag).startsWith('--env-file')) return false;
  const { parseEnv } = process.getBuiltinModule('node:util');
  const path = valueIn(flag);
  return tryOr(() => existsSync(path) && 'NODE_OPTIONS' in parseEnv(readFileSync(path, 'utf8')), true);
}
