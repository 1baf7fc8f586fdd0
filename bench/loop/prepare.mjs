// Writes the programs and their input, before anything is timed.
import { writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const LINES_PER_WRITE = 10_000;
const RECIPE = ['etl', 'etl-ranges', 'etl-lines', 'chunk.worker', 'range.worker', 'order.worker'];

const recipe = (name) => fileURLToPath(new URL(`../../examples/recipes/${name}.ts`, import.meta.url));
const program = (name) => fileURLToPath(new URL(`./programs/${name}.mjs`, import.meta.url));

/** Compiles the programs of the ETL recipe, and the loops that import their sources and solvers. */
export const compile = (folder) =>
  build({
    entryPoints: {
      ...Object.fromEntries(RECIPE.map((name) => [name, recipe(name)])),
      'loop-chunks': program('chunks'),
      'loop-ranges': program('ranges'),
      'loop-lines': program('lines'),
      // The recipe loads the worker file beside it, so this copy gets the costly solver.
      'costly/etl-lines': recipe('etl-lines'),
      'costly/order.worker': program('costly.worker'),
      'costly/loop-lines': program('costly-lines'),
    },
    outdir: folder,
    bundle: true,
    external: ['rearguard', 'rxjs'],
    format: 'esm',
    platform: 'node',
  });

/** One order in 100,000 is invalid. */
function orderLine(id) {
  const cents = id % 100_000 === 77 ? 'unknown' : (id * 7) % 9999;
  const note = `Leave it at the café on floor ${id % 97}`;
  return `${JSON.stringify({ id, email: `user${id}@example.com`, cents, note })}\n`;
}

function* orderText(count) {
  for (let first = 0; first < count; first += LINES_PER_WRITE) {
    const length = Math.min(LINES_PER_WRITE, count - first);
    yield Array.from({ length }, (_, at) => orderLine(first + at)).join('');
  }
}

export const writeOrders = (path, count) => writeFile(path, orderText(count));
