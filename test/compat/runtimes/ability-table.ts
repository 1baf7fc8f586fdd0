import { replaceBlock } from '../../../bench/support/markdown.mjs';
import { RUNTIMES } from '../../support/runtimes.mjs';

/** The capabilities of one runtime. */
export type Abilities = Readonly<Record<string, string>>;

interface Column {
  readonly titles: string[];
  readonly abilities: Abilities;
}

/** Inserts the table of runtime differences into a page. Node versions with the same capabilities share a column. */
export function withAbilities(page: string, found: readonly Abilities[]): string {
  const columns: Column[] = [];
  RUNTIMES.forEach(({ name }, i) => {
    const abilities = found[i] ?? {};
    const last = columns.at(-1);
    const isSame = last && /^Node/.test(name) && JSON.stringify(last.abilities) === JSON.stringify(abilities);
    if (isSame) last.titles.push(name.replace('Node ', ''));
    else columns.push({ titles: [name], abilities });
  });
  const names = Object.keys(columns[0]?.abilities ?? {});
  const differing = names.filter((name) => new Set(columns.map(({ abilities }) => abilities[name])).size > 1);
  const row = (cells: readonly string[]): string => `| ${cells.join(' | ')} |\n`;
  const table = [
    row(['', ...columns.map(({ titles }) => titles.join(', '))]),
    `|${'---|'.repeat(columns.length + 1)}\n`,
    ...differing.map((name) => row([name, ...columns.map(({ abilities }) => abilities[name] ?? '?')])),
  ];
  const versions = RUNTIMES.map(({ name, version }) => `${name.replace(/ \d+$/, '')} ${version}`);
  const tested = `Tested with ${versions.slice(0, -1).join(', ')} and ${versions.at(-1)}.`.replace(/, Node /g, ', ');
  return replaceBlock(page, 'abilities', `${table.join('')}\n${tested}`);
}
