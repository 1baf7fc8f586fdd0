import { readFileSync, realpathSync } from 'node:fs';
import { attempt } from '../start/flag-paths.js';
import { isHelper } from './file-text.js';

const pathOf = (name: string): string | URL => (name.startsWith('file:') ? new URL(name) : name);

/** In Bun and Deno, a frame does not say where its function begins, and may lack its name. There the text decides. */
const isInHelper = (site: NodeJS.CallSite): boolean =>
  !!(process.versions.bun ?? process.versions.deno) &&
  attempt(() => isHelper(readFileSync(pathOf(site.getFileName() ?? ''), 'latin1'))) === true;

/** The frame of the code of a module itself, outside all of its functions. */
const isTopLevel = (site: NodeJS.CallSite): boolean =>
  !site.getFunctionName() &&
  (site.getEnclosingLineNumber?.() ?? 1) === 1 &&
  (site.getEnclosingColumnNumber?.() ?? 1) === 1 &&
  !isInHelper(site);

/**
 * Whether the call that is under way is one of `file`, perhaps through helpers and timers. It is not if the top level of
 * another module has made it. False if the engine cannot tell.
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
