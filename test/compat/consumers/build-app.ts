import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runProgram } from '../../support/launch.mjs';
import { ROOT } from '../../support/programs.js';
import { npmEnvironment, userEnvironment } from '../package/user-environment.js';

export const EXAMPLES: string = join(ROOT, 'examples/integrations/bundlers');
const TOOLS = fileURLToPath(new URL('./node_modules/', import.meta.url));

/** The search path for the examples' commands. Vite and esbuild come from the repository's own packages. */
const commands = [`${TOOLS}.bin`, `${TOOLS}@oven/bun-linux-x64/bin`, join(ROOT, 'node_modules/.bin')];
const settings = { PATH: [...commands, process.env.PATH].join(delimiter), NO_COLOR: '1' };

export async function run(command: string, args: readonly string[], cwd: string): Promise<string> {
  const env = { ...(args[0] === 'install' ? npmEnvironment() : userEnvironment()), ...settings };
  return (await runProgram(command, args, { cwd, env })).stdout.trim();
}

/** Prepares an example for building in a project where the package is installed. Returns its folder. */
export function copyExample(home: string, example: string): string {
  const app = join(home, example);
  // An earlier test may have built the same example, and left its output here.
  rmSync(app, { recursive: true, force: true });
  for (const part of ['page', 'node']) cpSync(join(EXAMPLES, part), join(app, part), { recursive: true });
  // The examples in a subfolder share another page.
  const page = join(EXAMPLES, dirname(example), 'page');
  if (existsSync(page)) cpSync(page, join(app, 'page'), { recursive: true });
  cpSync(join(EXAMPLES, example), app, { recursive: true });
  if (!existsSync(join(home, 'node_modules/@rollup'))) {
    symlinkSync(join(TOOLS, '@rollup'), join(home, 'node_modules/@rollup'));
    symlinkSync(join(TOOLS, 'html-webpack-plugin'), join(home, 'node_modules/html-webpack-plugin'));
    symlinkSync(join(ROOT, 'node_modules/esbuild'), join(home, 'node_modules/esbuild'));
  }
  return app;
}

/**
 * Builds an example as its build.sh says, and moves what comes out to `alone`, a folder without packages.
 * The sources are deleted, so that a bundle that still needs them fails.
 *
 * @param change - is called before the build, and may change the example
 */
export async function buildAlone(
  home: string,
  example: string,
  alone: string,
  change?: (app: string) => void,
): Promise<string> {
  const app = copyExample(home, example);
  change?.(app);
  await run('sh', ['-e', 'build.sh'], app);
  const built = join(mkdtempSync(join(alone, 'app-')), 'dist');
  renameSync(join(app, 'dist'), built);
  // Some bundlers also build the page's HTML.
  if (!existsSync(join(built, 'page/index.html'))) {
    cpSync(join(EXAMPLES, 'page/index.html'), join(built, 'page/index.html'));
  }
  rmSync(app, { recursive: true });
  return built;
}

/** Detects which implementation of `#platform` the code contains. */
export function platformOf(code: string): string {
  const halves = { browser: 'blocked by the CSP', Node: 'availableParallelism' };
  return Object.entries(halves)
    .filter(([, name]) => code.includes(name))
    .map(([half]) => half)
    .join(' and ');
}

/** All code in a folder. */
export const codeIn = (folder: string): string =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.[cm]?js$/.test(file))
    .map((file) => readFileSync(join(folder, file), 'utf8'))
    .join('\n');
