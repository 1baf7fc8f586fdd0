// Runs the files of dist/node as CommonJS, for programs that cannot require an ES module. Jest is one of them.
// The build has listed where their imports and exports are. All lines keep their numbers, so stacks lead to the real files.
const { readFileSync } = require('node:fs');
const { join } = require('node:path');
const { pathToFileURL } = require('node:url');
const edits = require('./edits.json');

const loaded = new Map();

module.exports = function load(name) {
  const file = join(__dirname, '../node', name);
  if (name.endsWith('.cjs')) return require(file);
  if (!loaded.has(name)) {
    const { href: url } = pathToFileURL(file);
    const code = edits[name].reduceRight(
      (text, [start, end, replacement]) => text.slice(0, start) + replacement + text.slice(end),
      readFileSync(file, 'utf8'),
    );
    // biome-ignore lint/security/noGlobalEval: unlike `node:vm`, it gives the code the globals of the test, such as its fake timers.
    const run = globalThis.eval(
      `(function (__exports, __load, __meta) { 'use strict'; ${code}\n})\n//# sourceURL=${url}`,
    );
    const members = {};
    run(members, load, { url });
    loaded.set(name, members);
  }
  return loaded.get(name);
};
