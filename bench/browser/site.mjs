import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';

const HTML = `<!doctype html><meta charset="utf-8"><link rel="icon" href="data:,">
<script type="importmap">{ "imports": { "rxjs": "/rxjs.js" } }</script>`;

const DATA = new URL('../node_modules/vega-datasets/data/', import.meta.url);

const inPageFolder = (file) => fileURLToPath(new URL(`./page/${file}`, import.meta.url));

/** Bundles the page and the worker of a pool for production, and serves them from memory. */
export async function serveSite(pool, load) {
  const [page, worker, harness] = await Promise.all([
    bundle({ pool: inPageFolder(`${pool}.mjs`) }, { external: ['rxjs'], splitting: true }),
    bundle({ worker: inPageFolder(`${pool}.worker.mjs`) }, load.data && withDataSolver(load)),
    bundle({ loads: inPageFolder('loads.mjs'), rxjs: 'rxjs' }),
  ]);
  const scripts = [...page, ...worker, ...harness];
  const requested = new Set();
  const server = createServer(({ url }, response) => {
    requested.add(url);
    if (url === '/data.json') return response.end(readFileSync(new URL(load.data, DATA)));
    const script = scripts.find(({ path }) => path === url);
    response.writeHead(200, { 'Content-Type': script ? 'text/javascript' : 'text/html' }).end(script?.contents ?? HTML);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${server.address().port}/`,
    sizes: () => ({
      pageKb: gzippedKb(page.filter(({ path }) => requested.has(path))),
      allChunksKb: gzippedKb(page),
      workerKb: gzippedKb(worker),
    }),
    close: () => server.close(),
  };
}

function withDataSolver({ name }) {
  const setup = ({ onResolve }) =>
    onResolve({ filter: /^\.\/solve\.mjs$/ }, () => ({ path: inPageFolder('solve-data.mjs') }));
  return { define: { 'process.env.BENCH_LOAD': JSON.stringify(name) }, plugins: [{ name: 'data-solver', setup }] };
}

async function bundle(entryPoints, options) {
  const { outputFiles } = await build({
    entryPoints,
    // An alias is resolved in the working directory, where the package can import itself by name.
    absWorkingDir: fileURLToPath(process.env.BENCH_BUILD ?? new URL('../..', import.meta.url)),
    alias: { rearguard: 'rearguard' },
    tsconfigRaw: {},
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    outdir: '/',
    write: false,
    ...options,
  });
  return outputFiles.map(({ path, contents }) => ({ path: `/${basename(path)}`, contents }));
}

const gzippedKb = (scripts) => scripts.reduce((bytes, { contents }) => bytes + gzipSync(contents).length, 0) / 1000;
