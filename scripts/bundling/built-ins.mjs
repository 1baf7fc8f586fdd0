const NAMED_IMPORTS = /^import \{ (.+) \} from ("node:.+");$/gm;
const DEFAULT_IMPORT = /^import ([\w$]+) from ("node:.+");$/gm;
/** The files that every start loads. */
const AT_START = ['core', 'loader', 'worker'];

/** The declaration is pure, so an application's bundler drops it if it is unused, as it would an import. */
const declare = (local, id, member = '') =>
  `const ${local} = /* @__PURE__ */ (() => process.getBuiltinModule(${id})${member})();`;

function declareNames(names, id) {
  const specifiers = names.split(', ').map((specifier) => specifier.split(' as '));
  return specifiers.map(([name, local = name]) => declare(local, id, `.${name}`)).join('\n');
}

const withoutImports = (code) =>
  code
    .replace(NAMED_IMPORTS, (_, names, id) => declareNames(names, id))
    .replace(DEFAULT_IMPORT, (_, local, id) => declare(local, id));

/**
 * A plugin that takes built-in modules from `process.getBuiltinModule`. An import reads every export, and so loads
 * the lazy ones too: that of `node:fs` alone loads 15 further modules, in each thread.
 */
export const builtInsWithoutImport = () => ({
  name: 'built-ins without import',
  renderChunk: (code, { name }) => (AT_START.includes(name) ? withoutImports(code) : null),
});
