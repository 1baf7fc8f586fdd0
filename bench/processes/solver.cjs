// This is CommonJS because jest-worker loads it with `require`.
const { createHash } = require('node:crypto');
const { readFileSync } = require('node:fs');

const SOLVERS = {
  text: (source) => source.replace(/\/\*.*?\*\//gs, ''),
  hash: (file) => createHash('sha256').update(readFileSync(file)).digest('hex'),
};

const solve = SOLVERS[process.env.BENCH_LOAD];

// See `../support/roll-call.mjs`, which CommonJS cannot import.
exports.solve = (task) => (task === 'roll call' ? process.pid : solve(task));
