// The code that the workers of all contestants run. A worker imports only what its job needs.
import { readFileSync } from 'node:fs';
import { sumOfRoots } from '../support/sum-of-roots.mjs';

const textOf = (file) => readFileSync(file, 'utf8');
const wordsOf = (line) => line.match(/\w+/g) ?? [];
const isModule = (file) => /[\\/]esm|\.mjs$/.test(file);

const SOLVERS = {
  async ast() {
    const { parse } = await import('acorn');
    return (file) =>
      parse(textOf(file), { ecmaVersion: 'latest', locations: true, sourceType: isModule(file) ? 'module' : 'script' });
  },
  rows: () => (line) => {
    const words = line.split(/\W+/).filter(Boolean);
    return {
      size: { chars: line.length, words: words.length },
      first: words.slice(0, 3),
      comment: /^\s*(\*|\/\/)/.test(line),
    };
  },
  generator: () => wordsOf,
  streams: () => wordsOf,
  'short-jobs': () => sumOfRoots,
  lines: () => (lines) => lines.filter((line) => line.includes('Night')),
  async hash() {
    const { createHash } = await import('node:crypto');
    return (file) => createHash('sha256').update(readFileSync(file)).digest('hex');
  },
  async gzip() {
    const { gzipSync } = await import('node:zlib');
    return (file) => gzipSync(readFileSync(file), { level: 9 });
  },
  async minify() {
    const { minify } = await import('terser');
    return (file) => minify(textOf(file), { module: isModule(file), sourceMap: true });
  },
  async csv() {
    const { parse } = await import('csv-parse/sync');
    return (file) => parse(readFileSync(file), { columns: true, cast: true });
  },
  'wide-results': () => (file) => JSON.parse(textOf(file)),
  'wide-tasks': () => (rows) => rows.filter((row) => Object.values(row).includes('0')).length,
  buffers: () => (bytes) => {
    for (let at = 0; at < bytes.length; at += 4) bytes[at] ^= 255;
    return bytes;
  },
  texts: () => (text) => text,
  chains:
    () =>
    ({ chain, left }) => ({ chain, left: left - 1 }),
  failures: () => (message) => {
    throw new RangeError(message);
  },
};

/** The solver of this process's job. An environment variable names it, because every pool passes those on to its workers. */
export const solve = await SOLVERS[process.env.BENCH_LOAD]();
