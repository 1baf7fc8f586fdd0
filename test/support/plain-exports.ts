import type { Plugin } from 'vitest/config';

/** Functions and constants do not change after their module has run. V8 uses fast properties for prototype objects. */
const SETTLE = `
;{
  const exports = __vite_ssr_exports__;
  for (const [name, value] of Object.entries(exports))
    if (value !== undefined) Object.defineProperty(exports, name, { value, writable: true });
  for (const _ in Object.create(exports)) break;
}`;

/**
 * Vite compiles each use of an import to a getter call with a dictionary lookup. This replaces the getters with plain
 * properties, except in modules that export a variable.
 */
export const plainExports = (): Plugin => ({
  name: 'plain exports',
  enforce: 'post',
  transform: {
    filter: { id: /\/(src|test\/support)\/.*\.ts$/, code: { exclude: /^export (let|var) /m } },
    handler: (code) => ({ code: code + SETTLE, map: null }),
  },
});
