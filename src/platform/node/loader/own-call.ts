import { realpathSync } from 'node:fs';
import { attempt } from '../start/flag-paths.js';

/** The frame of the code of a module itself, outside all of its functions. In Bun and Deno, any function without a name looks like it. */
const isTopLevel = (site: NodeJS.CallSite): boolean =>
  !site.getFunctionName() &&
  (site.getEnclosingLineNumber?.() ?? 1) === 1 &&
  (site.getEnclosingColumnNumber?.() ?? 1) === 1;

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
    return realpathSync(name.startsWith('file:') ? new URL(name) : name) === realpathSync(file);
  });
  attempt(() => Object.assign(Error, { prepareStackTrace, stackTraceLimit }));
  return isOwn === true;
}
