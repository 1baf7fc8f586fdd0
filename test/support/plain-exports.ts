import type { Plugin } from 'vitest/config';

/** Functions and constants do not change once their module has run. V8 gives an object that is a prototype quick properties. */
const SETTLE = `
;{
  const exports = __vite_ssr_exports__;
  for (const [name, value] of Object.entries(exports))
    if (value !== undefined) Object.defineProperty(exports, name, { value, writable: true });
  for (const _ in Object.create(exports)) break;
}`;

/**
 * Vite runs each use of an import as a call of a getter, which it looks up in a dictionary. This makes plain properties of them.
 * A module that exports a variable keeps its getters.
 */
export const plainExports = (): Plugin => ({
  name: 'plain exports',
  enforce: 'post',
  transform: {
    filter: { id: /\/(src|test\/support)\/.*\.ts$/, code: { exclude: /^export (let|var) /m } },
    handler: (code) => ({ code: code + SETTLE, map: null }),
  },
});
