// What the text of a file says about its kind. These are hints: the loader finds out the rest by running the file.
import { Buffer } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { attempt } from '../start/flag-paths.js';

/** Returns the text of a `file:` or `data:` URL. Throws if it cannot be read. */
export function textOf(url: URL): string {
  if (url.protocol === 'file:') return readFileSync(url, 'latin1');
  const { href } = url;
  const comma = href.indexOf(',');
  const body = decodeURIComponent(href.slice(comma + 1));
  return href.endsWith(';base64', comma) ? Buffer.from(body, 'base64').toString('latin1') : body;
}

/** It takes no stack for each character, because a string may hold a whole WebAssembly module. */
const COMMENTS_AND_STRINGS =
  /\/\/.*|\/\*[\s\S]*?\*\/|"[^"\\\n]*(?:\\.[^"\\\n]*)*"|'[^'\\\n]*(?:\\.[^'\\\n]*)*'|`[^`\\]*(?:\\.[^`\\]*)*`/g;

const hasCode = (text: string, code: RegExp): boolean =>
  code.test(text) && code.test(text.replace(COMMENTS_AND_STRINGS, ''));

/** A call, also as compilers write it, or a new name for the function. */
const OWN_CALL = /\bexpose(Solvers?|Scheduler)(\)?\s*[(<:]|\s+as\s)/;
/** A piece of `expose-role.ts` that minifiers keep. */
const OWN_BUNDLE = /connect: ?["'`]exposeSolver["'`]/;

/** Whether the file itself calls `exposeSolver` or the like. */
export const callsExposeSolver = (text: string): boolean => OWN_BUNDLE.test(text) || hasCode(text, OWN_CALL);

/** A call that is made as soon as its file loads. */
const TOP_LEVEL_CALL = /(^(\w[\w .=]*)?|export default )(\(0, \w+\.)?expose(Solvers?|Scheduler)\)?[(<]/m;
const RELATIVE_IMPORTS = /(?<=\b(?:from|import|require)[ (]*["'])\.\.?\/[^"'\n]+/g;

/** Whether it has a function which calls `exposeSolver` or the like, and no such call of its own. */
export const isHelper = (text: string): boolean => hasCode(text, OWN_CALL) && !TOP_LEVEL_CALL.test(text);

/** Whether it imports such a file next to it. */
export function importsHelper(url: URL, text: string): boolean {
  const namesOf = (name: string) => [name, `${name}.js`, `${name}.ts`, name.replace(/js$/, 'ts')];
  const names = new Set(text.match(RELATIVE_IMPORTS)?.flatMap(namesOf));
  return [...names].some((name) => attempt(() => isHelper(textOf(new URL(name, url)))));
}

/** Whether it uses `expose` of threads.js. */
export const callsExpose = (text: string): boolean =>
  /["']threads(\/[\w./]+)?["']/.test(text) && hasCode(text, /\bexpose\b/);

/** Whether it must be the main module to do anything. A plain module must not be: it would take itself for a command. */
export const mustBeMain = (text: string, isAnnounced: boolean): boolean =>
  hasCode(text, /\b(require\.main|import\.meta\.main|argv\[1\])/) && (isAnnounced || !hasCode(text, /\bexports?\b/));
