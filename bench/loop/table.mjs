import { markdownTable } from '../support/markdown.mjs';
import { conditionsOf, formatRatio } from '../support/print.mjs';
import { has, relativeScore, summary } from '../support/statistics.mjs';

const HEAD = ['Input', 'Tasks', "Loop's time", 'Speed against that loop', 'Against a loop over single lines'];

/** Renders a row for each job that was measured both with a pool and as a loop. */
export function loopTable(saved) {
  const body = saved.loads.flatMap(({ title, rows }) => {
    const measured = rows.filter((row) => has(row, 'ms'));
    const loopOver = (unit) => measured.find(({ name }) => name === `${unit}-loop`);
    return measured.flatMap((row) => {
      const loop = loopOver(row.name);
      if (!loop) return [];
      const speedAgainst = (other) => (other ? formatRatio(relativeScore(row, other, 'ms', false)) : '');
      const seconds = (summary(loop, 'ms').median / 1000).toFixed(1);
      const againstLines = row.name === 'lines' ? '' : speedAgainst(loopOver('lines'));
      return [[title, row.name, `${seconds} s`, speedAgainst(loop), againstLines]];
    });
  });
  return `${markdownTable(HEAD, body, '--:')}\n\n${conditionsOf(saved)}`;
}
