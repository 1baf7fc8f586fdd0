// Runs the files of dist/node as CommonJS, for programs that cannot require an ES module. Jest is one of them.
// The build has listed where their imports and exports are. All lines keep their numbers, so stacks lead to the real files.
const { readFileSync } = require('node:fs');
const { join, relative } = require('node:path');
const { pathToFileURL } = require('node:url');
const { runInThisContext } = require('node:vm');
const edits = require('./edits.json');

const loaded = new Map();

/** Takes a whole path. One that was made here would make tools that copy only the needed files copy all of dist/node. */
module.exports = function load(file) {
  if (file.endsWith('.cjs')) return require(file);
  if (!loaded.has(file)) {
    const { href: url } = pathToFileURL(file);
    const code = edits[relative(__dirname, file).replaceAll('\\', '/')].reduceRight(
      (text, [start, end, replacement]) => text.slice(0, start) + replacement + text.slice(end),
      readFileSync(file, 'utf8'),
    );
    const script = `(function (__exports, __load, __require, __meta) { 'use strict'; ${code}\n})\n//# sourceURL=${url}`;
    const members = {};
    evaluate(script)(members, (path) => load(join(file, '..', path)), require, { url });
    loaded.set(file, members);
  }
  return loaded.get(file);
};

function evaluate(script) {
  try {
    // biome-ignore lint/security/noGlobalEval: unlike `node:vm`, it gives the code the globals of the test, such as its fake timers.
    return globalThis.eval(script);
  } catch (error) {
    // A process may forbid `eval`.
    if (error.name !== 'EvalError') throw error;
    return runInThisContext(script);
  }
}
