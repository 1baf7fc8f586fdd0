// Runs real libraries in WebAssembly in a pool, and prints the table of docs/guides/webassembly.md.
//   npm ci --prefix bench/webassembly && npm run bench -- webassembly [--only mupdf,pyodide]
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { isDeepStrictEqual, parseArgs } from 'node:util';
import { openPool } from '../../dist/node/index.js';
import { LARGE, LIBRARIES, versionOf } from './libraries.mjs';

const WORKER = new URL('./library.worker.mjs', import.meta.url);
const PRINTER = new URL('./print.worker.mjs', import.meta.url);
const GROWING = new URL('./growing.worker.mjs', import.meta.url);
const LIMITS = [
  { resourceLimits: { maxOldGenerationSizeMb: 32 }, recycle: { aboveHeapMb: 32 } },
  { isolation: 'process', resourceLimits: { maxOldGenerationSizeMb: 32 } },
  { isolation: 'process', recycle: { aboveRssMb: 200 } },
  { isolation: 'process', execArgv: ['--wasm-max-mem-pages=1600'] },
];
const SIZES = Array.from({ length: 200 }, (_, at) => 1 + (at % 50));

export async function webassembly(args) {
  const { values } = parseArgs({ args, options: { only: { type: 'string' } } });
  const known = Object.keys(LIBRARIES);
  const names = values.only?.split(',') ?? known;
  if (!names.every((name) => known.includes(name)))
    throw new Error(`--only: got ${values.only}; allowed are ${known.join(', ')}`);
  if (!existsSync(new URL('./node_modules', import.meta.url)))
    throw new Error('The libraries are missing: npm ci --prefix bench/webassembly');

  console.log('| library | result | memory in MiB | an ordinary error | a trap |\n|---|---|--:|---|---|');
  for (const name of names) {
    const [thread, inProcess] = [await rowOf(name, 'thread'), await rowOf(name, 'process')];
    console.log(`| ${name} ${versionOf(name)} | ${thread.join(' | ')} |`);
    if (!isDeepStrictEqual(thread, inProcess)) console.log(`| the same in a process | ${inProcess.join(' | ')} |`);
  }
  console.log('\nA task adds 300 MiB to a memory:');
  for (const limit of LIMITS) console.log(`${JSON.stringify(limit)}: ${await tryGrowth(limit)}`);
  if (!names.includes('pyodide')) return;
  console.log(`\nprint of pyodide in a thread: ${await tryPrint('thread', false)}`);
  console.log(`in a process: ${await tryPrint('process', false)}`);
  console.log(`in a thread, with the option stdout: ${await tryPrint('thread', true)}`);
}

async function rowOf(name, isolation) {
  const pool = openPool(WORKER, { size: 1, isolation, setupData: name, logs: 'ignore' });
  const call = (solver, n) => pool.run(n, { solver, timeout: 60_000 });
  /** Makes a call that must fail. Tells what it throws, and whether the pool replaces the worker for that. */
  async function failureOf(solver) {
    const before = await call('id');
    const cause = await call(solver, 10).then(
      () => fail(`${solver} did not fail`),
      (error) => error.cause,
    );
    return `${kindOf(cause)}${(await call('id')) === before ? '' : ', replaced'}`;
  }
  function fail(what) {
    throw new Error(`${name} in a ${isolation}: ${what}`);
  }

  try {
    const result = (await call('isView', 10)) ? 'view' : 'copy';
    for (const { result, digest } of await pool.map(SIZES, { solver: 'work' }))
      if (createHash('sha1').update(result).digest('hex') !== digest) fail('a result has changed on its way');
    const moved = await call('moved', 10);
    if (moved.buffer.byteLength > moved.byteLength) fail(`transfer has sent ${moved.buffer.byteLength} bytes`);
    const fresh = await call('memoryMiB');
    await call('isView', LARGE);
    await call('isView', 1);
    const memory = `${fresh} → ${await call('memoryMiB')}`;
    const row = [result, memory, await failureOf('refuse'), await failureOf('trap')];
    await call('work', 10);
    return row;
  } finally {
    await pool.close();
  }
}

function kindOf(thrown) {
  if (thrown instanceof Error) return `\`${thrown.name}\``;
  return typeof thrown === 'object' ? 'an object' : `a ${typeof thrown}`;
}

async function tryGrowth(limit) {
  const pool = openPool(GROWING, { size: 1, ...limit });
  try {
    await pool.run(300);
    // Memory is measured when results are sent, and a replacement takes some time to start.
    for (let look = 0; look < 10; look++) {
      await setTimeout(300);
      if ((await pool.run(0)) === 0) return 'the worker is replaced';
    }
    return 'the worker keeps them';
  } catch (error) {
    return `${error.cause ?? error}`;
  } finally {
    await pool.close();
  }
}

async function tryPrint(isolation, hasStdout) {
  const pool = openPool(PRINTER, { size: 1, isolation, setupData: { hasStdout } });
  try {
    await pool.run('print("(Python prints this)")');
    return 'works';
  } catch ({ cause }) {
    return cause.message.trim().split('\n').at(-1);
  } finally {
    await pool.close();
  }
}
