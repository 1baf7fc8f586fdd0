import { replaceBlock } from '../../../bench/support/markdown.mjs';
import { RUNTIMES } from '../../support/runtimes.mjs';

/** The capabilities of one runtime. */
export type Abilities = Readonly<Record<string, string>>;

/** Inserts the table of runtime differences into a page. */
export function withAbilities(page: string, found: readonly Abilities[]): string {
  const columns = RUNTIMES.map(({ name }, i) => ({ name, abilities: found[i] ?? {} }));
  const names = Object.keys(columns[0]?.abilities ?? {});
  const differing = names.filter((name) => new Set(columns.map(({ abilities }) => abilities[name])).size > 1);
  const row = (cells: readonly string[]): string => `| ${cells.join(' | ')} |\n`;
  const table = [
    row(['', ...columns.map(({ name }) => name)]),
    `|${'---|'.repeat(columns.length + 1)}\n`,
    ...differing.map((name) => row([name, ...columns.map(({ abilities }) => abilities[name] ?? '?')])),
  ];
  // Node is not pinned, so the page would otherwise differ from one machine to another.
  const versions = RUNTIMES.map(({ name, version }) => `${name} ${name === 'Node' ? version.split('.')[0] : version}`);
  const tested = `Tested with ${versions.slice(0, -1).join(', ')} and ${versions.at(-1)}.`;
  return replaceBlock(page, 'abilities', `${table.join('')}\n${tested}`);
}
