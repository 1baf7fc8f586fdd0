import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { posix } from 'node:path';
import { Visitor } from 'rolldown/utils';
import { bindings } from './syntax.mjs';

const OUT = 'dist/commonjs';
const { imports } = JSON.parse(readFileSync('package.json', 'utf8'));

/** For each file in dist/node, the edits that make CommonJS of it. */
const edits = {};

/** A plugin that writes dist/commonjs: a file to `require` for each entry point, and what load.cjs needs. */
export const commonJs = () => ({
  name: 'files to require',
  writeBundle(_, bundle) {
    mkdirSync(OUT, { recursive: true });
    for (const { fileName, code, isEntry, name } of Object.values(bundle)) {
      if (name.startsWith('command/')) continue;
      edits[`../node/${fileName}`] = editsOf(this.parse(code), fileName);
      if (isEntry && !name.includes('/')) writeFileSync(`${OUT}/${name}.cjs`, entry(fileName));
    }
    writeFileSync(`${OUT}/edits.json`, JSON.stringify(edits));
    writeFileSync(`${OUT}/load.cjs`, readFileSync(new URL('load.cjs', import.meta.url)));
  },
});

const entry = (file) => `try {
  module.exports = require('../node/${file}');
} catch (error) {
  // Jest cannot require an ES module. Some of its versions take it for a script with a mistake.
  if (error.code !== 'ERR_REQUIRE_ESM' && error.name !== 'SyntaxError') throw error;
  module.exports = require('./load.cjs')(require.resolve('../node/${file}'));
}
`;

/** Covers the forms that Rolldown writes. Any other form stops the build. */
function editsOf(program, file) {
  const found = [];
  const edit = ({ start, end }, text) => found.push([start, end, text]);
  const refuse = (what) => {
    throw new Error(`${file}: load.cjs cannot load ${what}`);
  };
  const variables = program.body
    .filter(({ kind }) => kind === 'let')
    .flatMap(({ declarations }) => declarations.map(({ id }) => id.name));
  const fields = ({ specifiers, source }) =>
    specifiers.map(({ exported, local }) => {
      if (variables.includes(local.name)) refuse(`the export of ${local.name}, which may change`);
      const value = `${source ? `${loading(source.value, file)}.` : ''}${local.name}`;
      return value === exported.name ? value : `${exported.name}: ${value}`;
    });
  new Visitor({
    ImportDeclaration: (node) => edit(node, bindings(node, loading(node.source.value, file))),
    ImportExpression: (node) =>
      node.source.value && edit(node, `Promise.resolve().then(() => ${loading(node.source.value, file)})`),
    ExportNamedDeclaration: (node) =>
      node.declaration ? refuse(node.type) : edit(node, `Object.assign(__exports, {${fields(node)}});`),
    ExportAllDeclaration: (node) => refuse(node.type),
    ExportDefaultDeclaration: (node) => refuse(node.type),
    MetaProperty: (node) => node.meta.name === 'import' && edit(node, '__meta'),
  }).visit(program);
  return found;
}

/** Returns the code that loads what a file imports. */
function loading(specifier, file) {
  if (/^\w/.test(specifier)) return `__require(${JSON.stringify(specifier)})`;
  const target = imports[specifier]?.default;
  const path = target ? posix.relative(posix.join('dist/node', file, '..'), target) : specifier;
  return `__load(${JSON.stringify(path)})`;
}
