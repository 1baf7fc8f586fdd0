// The table of docs/start/comparison.md, from answers and back.
import { readFileSync } from 'node:fs';
import { GROUPS, PEERS } from './rows.mjs';

const BLOCK = /(<!-- features: begin[^\n]*-->\n)[\s\S]*?(<!-- features: end -->)/;
const { devDependencies: versions } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8'));

const NAMES = { threads: 'threads.js', mergeMap: 'mergeMap + piscina' };
/** The name of a peer, with its version. */
export const titleOf = (peer) => [NAMES[peer] ?? peer, versions[peer]].filter(Boolean).join(' ');

/** The same as a link, for the page. */
const linkOf = (peer) =>
  peer in versions
    ? `[${NAMES[peer] ?? peer}](https://www.npmjs.com/package/${peer}) ${versions[peer]}`
    : titleOf(peer);

const lineOf = (cells) => `| ${cells.join(' | ')} |`;

/**
 * The page with these answers in its table.
 *
 * @param {string} page
 * @param {Map<string, string>} answers - by `keyOf`
 */
export function withFeatures(page, answers) {
  const lines = [
    lineOf(['', ...PEERS.map(linkOf)]),
    lineOf(['---', ...PEERS.map(() => '---')]),
    ...GROUPS.flatMap(({ title, rows }) => [
      lineOf([`**${title}**`, ...PEERS.map(() => '')]),
      ...Object.keys(rows).map((row) => lineOf([row, ...PEERS.map((peer) => answers.get(keyOf(row, peer)) ?? '?')])),
    ]),
  ];
  return page.replace(BLOCK, (_, begin, end) => `${begin}\n${lines.join('\n')}\n\n${end}`);
}

/** The answers in the table of the page, whichever rows and peers it has. */
export function answersOf(page) {
  const [header = [], ...rows] = (BLOCK.exec(page)?.[0] ?? '')
    .split('\n')
    .filter((line) => line.startsWith('|'))
    .map((line) => line.slice(2, -2).split(' | '));
  const peers = header.map((title) => PEERS.find((peer) => linkOf(peer) === title));
  return new Map(rows.flatMap(([row, ...cells]) => cells.map((cell, at) => [keyOf(row, peers[at + 1]), cell])));
}

export const keyOf = (row, peer) => `${row} | ${peer}`;
