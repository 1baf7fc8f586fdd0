// The jobs of the ETL recipe against plain loops. Each measurement runs in a new process.
// The programs of the recipe are compiled with esbuild, and run unchanged. The loops import the same sources and
// solvers, and write in the same way. The time runs from importing a program until its process can exit. If the output
// files or the reported invalid lines differ, the exit code is 1.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { compare } from '../support/compare.mjs';
import { fail, parseOptions } from '../support/options.mjs';
import { LOADS } from './loads.mjs';
import { compile, writeOrders } from './prepare.mjs';
import { loopTable } from './table.mjs';
import { measureStepsPerUs } from './work.mjs';

/** The programs must be inside the package to import `rearguard` by its name. */
const BUILD = fileURLToPath(new URL('../../build', import.meta.url));

export async function loop(args) {
  if (args.some((arg) => arg.startsWith('--before'))) fail('loop does not accept --before: run it in each checkout.');
  const { loads, scale } = parseOptions(args, LOADS);
  mkdirSync(BUILD, { recursive: true });
  const folder = mkdtempSync(join(BUILD, 'bench-loop-'));
  try {
    await compile(folder);
    for (const { name, lines } of loads) await writeOrders(join(folder, `${name}.ndjson`), Math.ceil(lines * scale));
    const stepsPerUs = measureStepsPerUs();
    const prepared = loads.map(({ workUs = 0, contestants, ...load }) => {
      const env = { BENCH_FOLDER: folder, BENCH_STEPS: String(Math.round(workUs * stepsPerUs)) };
      return { ...load, contestants: contestants.map((contestant) => ({ ...contestant, env })) };
    });
    const child = new URL('./child.mjs', import.meta.url);
    const report = await compare(child, prepared, args, { poolSize: 'default pool size' });
    console.log(loopTable(report));
  } finally {
    rmSync(folder, { recursive: true });
  }
}
