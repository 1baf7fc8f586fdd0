// What the text of a file says about its kind. These are hints: the loader finds out the rest by running the file.
import { Buffer } from 'node:buffer';
import { readFileSync } from 'node:fs';

/** Returns the text of a `file:` or `data:` URL. Throws if it cannot be read. */
export function textOf(url: URL): string {
  if (url.protocol === 'file:') return readFileSync(url, 'latin1');
  const { href } = url;
  const comma = href.indexOf(',');
  const body = decodeURIComponent(href.slice(comma + 1));
  return href.endsWith(';base64', comma) ? Buffer.from(body, 'base64').toString('latin1') : body;
}

const COMMENTS_AND_STRINGS = /\/\/.*|\/\*[\s\S]*?\*\/|'[^'\n]*'|"[^"\n]*"|`[^`\n]*`/g;

const hasCode = (text: string, code: RegExp): boolean =>
  code.test(text) && code.test(text.replace(COMMENTS_AND_STRINGS, ''));

/** A call, also as compilers write it, or a new name for the function. */
const OWN_CALL = /\bexpose(Solvers?|BatchSolver|Scheduler)(\)?\s*[(<:]|\s+as\s)/;
/** A piece of `expose-role.ts` that minifiers keep. */
const OWN_BUNDLE = /connect: ?["'`]exposeSolver["'`]/;

/** Whether the file itself calls `exposeSolver` or the like. */
export const callsExposeSolver = (text: string): boolean => OWN_BUNDLE.test(text) || hasCode(text, OWN_CALL);

/** Whether it uses `expose` of threads.js. */
export const callsExpose = (text: string): boolean =>
  /["']threads(\/[\w./]+)?["']/.test(text) && hasCode(text, /\bexpose\b/);

/** Whether it must be the main module to do anything. A plain module must not be: it would take itself for a command. */
export const mustBeMain = (text: string): boolean =>
  hasCode(text, /\b(require\.main|import\.meta\.main|argv\[1\])/) &&
  (callsExpose(text) || !hasCode(text, /\bexports?\b/));
