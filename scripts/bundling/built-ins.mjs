const IMPORT = /^import (.+) from ("node:.+");$/gm;
/** The files that every start loads. */
const AT_START = ['core', 'loader', 'worker'];

const withoutImport = (_, names, id) => `const ${names.replaceAll(' as ', ': ')} = process.getBuiltinModule(${id});`;

/**
 * A plugin that takes built-in modules from `process.getBuiltinModule`. An import reads every export, and so loads
 * the lazy ones too: that of `node:fs` alone loads 15 further modules, in each thread.
 */
export const builtInsWithoutImport = () => ({
  name: 'built-ins without import',
  renderChunk: (code, { name }) => (AT_START.includes(name) ? code.replace(IMPORT, withoutImport) : null),
});
