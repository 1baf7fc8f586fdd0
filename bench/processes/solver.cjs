// This is CommonJS because jest-worker loads it with `require`.
const { createHash } = require('node:crypto');
const { readFileSync } = require('node:fs');

const SOLVERS = {
  text: (source) => source.replace(/\/\*.*?\*\//gs, ''),
  hash: (file) => createHash('sha256').update(readFileSync(file)).digest('hex'),
  start: (text) => text,
};

exports.solve = SOLVERS[process.env.BENCH_LOAD];
