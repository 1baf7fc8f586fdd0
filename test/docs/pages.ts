import { readdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { withCommand } from '../support/command.js';
import { runProgram } from '../support/launch.mjs';

/** The root of the repository, as a URL that ends in a slash. */
export const root: URL = new URL('../../', import.meta.url);
export const read = (file: string, from = root): string => readFileSync(new URL(file, from), 'utf8');

/** Files under a folder whose name ends in one of `endings`, with their path from the root. */
export function filesIn(folder: string, ...endings: string[]): string[] {
  return readdirSync(new URL(`${folder}/`, root), { recursive: true, encoding: 'utf8' })
    .map((name) => `${folder}/${name.replaceAll('\\', '/')}`)
    .filter((file) => endings.some((ending) => file.endsWith(ending)))
    .sort();
}

/** All handwritten pages. */
export const PAGES: readonly string[] = [
  'README.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
  'bench/RESULTS.md',
  ...filesIn('src', '.md'),
  ...['bench', 'scripts', 'test', 'test/compat', 'examples', 'test/chaos'].map((folder) => `${folder}/README.md`),
  ...filesIn('docs', '.md'),
];

const LINK = /\[(?:[^\]\\`]|\\.|`[^`]*`)*\]\(<?([^)\s>]+)>?(?:\s+"[^"]*")?\)/g;
const DEFINITION = /^\[[^\]]+\]:\s*(\S+)/gm;

/** Returns the text of a page without its code. */
export const prose = (text: string): string => text.replace(/^(```+|~~~+)[^\n]*\n[\s\S]*?^\1$/gm, '');

/** Returns the targets of the links and images in a page. */
export function linksOf(text: string): string[] {
  const plain = prose(text);
  return [...plain.matchAll(LINK), ...plain.matchAll(DEFINITION)].map(([, target]) => target as string);
}

/** A comment says what the block below it shows: `<!-- file: … -->` its text, `<!-- prints: … -->` what it prints. */
const SHOWN = /^<!-- (file|prints): (\S+) -->\n\n?```\w*\n[\s\S]*?^```$/gm;
/** Matches a code block, and captures the source file if the first line names one. */
const CODE = /^```(?:ts|js|mjs|cjs|tsx|jsx|typescript|javascript|jsonc)\n(?:\/\/ (\S+\.\w+)\n)?([\s\S]*?)\n?^```$/gm;

/** The example files that a page shows. */
export const shownIn = (text: string): string[] => [...text.matchAll(SHOWN)].map(([, , file]) => file as string);

/** Returns the code blocks that are neither a whole file nor an excerpt of the file named in their first line. */
export function unboundCode(text: string): string[] {
  return [...text.replaceAll(SHOWN, '').matchAll(CODE)]
    .filter(([, file, code]) => file === undefined || !read(file).includes(code as string))
    .map(([block]) => block);
}

/** Returns the page with each block updated to the current content or output of its file. */
export async function upToDate(text: string): Promise<string> {
  const blocks = await Promise.all(
    [...text.matchAll(SHOWN)].map(async ([whole, kind, file]) => {
      const body = kind === 'file' ? read(file as string) : await printedBy(file as string);
      return { whole, fresh: whole.replace(/(```\w*\n)[\s\S]*```$/, (_, fence) => `${fence}${body}\`\`\``) };
    }),
  );
  return blocks.reduce((page, { whole, fresh }) => page.replace(whole, () => fresh), text);
}

/** A non-interactive user environment, without the variables of the test run. */
const env = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(VITEST|NODE_|npm_|CI$|NO_COLOR$|FORCE_COLOR$)/.test(name)),
);

/** Runs an example and returns its output. Throws if it fails or writes to stderr. */
export async function printedBy(file: string): Promise<string> {
  if (file.endsWith('.sh')) return printedByScript(file);
  const { stdout, stderr } = await runProgram(process.execPath, [file], { cwd: root, env, timeout: 60_000 });
  if (stderr !== '') throw new Error(`${file} complains: ${stderr}`);
  return stdout;
}

/** Runs a shell script in its folder. Its stderr is not shown, because tasks of examples may fail. */
async function printedByScript(file: string): Promise<string> {
  const path = fileURLToPath(new URL(file, root));
  return (await runProgram('sh', [path], { cwd: dirname(path), env: withCommand(env), timeout: 60_000 })).stdout;
}
