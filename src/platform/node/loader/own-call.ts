import { realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { attempt } from '../attempt.js';

const pathOf = (name: string): string | URL => (name.startsWith('file:') ? new URL(name) : name);

/** In Bun and Deno, a frame does not say where its function begins, and may lack its name. */
function isCallback(site: NodeJS.CallSite): boolean {
  // A module that has finished loading is not running its top level.
  if (process.versions.bun) return createRequire(import.meta.url).cache[site.getFileName() ?? '']?.loaded === true;
  return site.getTypeName() === 'Timeout';
}

/** Whether a stack frame belongs to the top-level code of a module. */
const isTopLevel = (site: NodeJS.CallSite): boolean =>
  !site.getFunctionName() &&
  (site.getEnclosingLineNumber?.() ?? 1) === 1 &&
  (site.getEnclosingColumnNumber?.() ?? 1) === 1 &&
  !isCallback(site);

/**
 * Whether the current call originates in `file`, possibly through helpers and timers. False if it comes from the top
 * level of another module, or if the engine cannot tell.
 */
export function isOwnCall(file: URL): boolean {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const isOwn = attempt(function look() {
    Error.stackTraceLimit = Number.POSITIVE_INFINITY;
    Error.prepareStackTrace = (_, sites) => sites;
    const name = (new Error().stack as unknown as NodeJS.CallSite[]).find(isTopLevel)?.getFileName();
    if (!name || name === file.href) return true;
    return realpathSync(pathOf(name)) === realpathSync(file);
  });
  attempt(() => Object.assign(Error, { prepareStackTrace, stackTraceLimit }));
  return isOwn === true;
}
