// The helper functions that Oxc's output needs for decorators. It imports them from `@oxc-project/runtime`,
// a package that projects do not install, because Vite takes it from a copy inside Rolldown.

/**
 * Returns `code` with each helper imported from a `data:` URL. New helpers are bundled, and cached in `urls`.
 *
 * @param specifiers - the helpers that the code imports
 * @param rolldown - the path of a file in the Rolldown package, which has the source of the helpers
 */
export function inlineHelpers(code: string, specifiers: readonly string[], rolldown: string): string {
  // Bundling starts a process, so it is done only for helpers that no earlier file has needed.
  const missing = specifiers.filter((specifier) => !urls.has(specifier));
  for (const [specifier, source] of missing.length > 0 ? bundle(missing, rolldown) : []) {
    // `sourceURL` makes stack traces show the helper's name instead of the whole `data:` URL.
    urls.set(specifier, `data:text/javascript,${encodeURIComponent(`${source}\n//# sourceURL=${specifier}`)}`);
  }
  return specifiers.reduce((text, name) => text.replaceAll(`from "${name}"`, `from "${urls.get(name)}"`), code);
}

/** The `data:` URL of each helper that has been bundled, by its specifier. */
const urls = new Map<string, string>();

/** It is not an embedded source file, because it only calls the project's Rolldown, for which `src` has no types. */
const BUNDLE_SCRIPT = `
const [from, ...specifiers] = process.argv.slice(1);
const { build } = require('node:module').createRequire(from)('rolldown');
const entryOf = async (input) => [input, (await build({ input, write: false })).output[0].code];
Promise.all(specifiers.map(entryOf)).then((entries) => console.log(JSON.stringify(entries)));`;

/** Bundles each helper with Rolldown. Its API is asynchronous and module hooks cannot wait, so it runs in a process. */
function bundle(specifiers: readonly string[], rolldown: string): [specifier: string, source: string][] {
  const { execFileSync } = process.getBuiltinModule('node:child_process');
  // NODE_OPTIONS is cleared, because a preloaded module might print, or wait for a debugger. In Electron, `execPath` is
  // the application, which the second variable makes behave like Node.
  const env = { ...process.env, NODE_OPTIONS: '', ELECTRON_RUN_AS_NODE: '1' };
  const args = ['--eval', BUNDLE_SCRIPT, rolldown, ...specifiers];
  return JSON.parse(execFileSync(process.execPath, args, { env, encoding: 'utf8', stdio: 'pipe', windowsHide: true }));
}
