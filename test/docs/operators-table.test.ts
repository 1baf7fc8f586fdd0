// Generates the table in the guide "Backpressure". Run `npm run test:e2e -- --project docs --update` to refresh it.
import { fileURLToPath } from 'node:url';
import * as rxjs from 'rxjs';
import { beforeAll, expect, it } from 'vitest';
import { withTable } from '../support/generated-table.js';
import { type Measure, measureAll, VALUES } from './operators/measure.js';
import { HOLD_NOTHING, ROWS } from './operators/rows.js';
import { read, root } from './pages.js';

const PAGE = 'docs/guides/backpressure.md';
const PIPES = ROWS.flatMap(({ pipes }) => pipes);
const ADVICE = ROWS.flatMap(({ instead = [] }) => instead);

let measures: Awaited<ReturnType<typeof measureAll>>;
beforeAll(async () => {
  measures = await measureAll([...new Set([...PIPES, ...ADVICE])]);
});

const isBounded = ({ held }: Measure): boolean => held < VALUES / 3;

function verdictOn(code: string): string {
  const { sudden, paced } = measures.get(code) as { sudden: Measure; paced: Measure };
  if (!isBounded(paced)) return '**no**';
  return isBounded(sudden) ? 'yes' : 'by time';
}

it('covers every operator and creation function of RxJS', () => {
  const known = new Set([...HOLD_NOTHING, ...PIPES.flatMap((code) => code.match(/\w+(?=\()/g) ?? [])]);
  const isClass = (name: string): boolean => /^[A-Z][a-z]/.test(name);
  const names = Object.keys(rxjs).filter(
    (name) => !isClass(name) && !/^(default|__esModule|module\.exports)$/.test(name),
  );
  expect(names).toContain('concatMap');
  expect(names.filter((name) => !known.has(name))).toEqual([]);
  expect(HOLD_NOTHING.filter((name) => !names.includes(name))).toEqual([]);
});

it('runs each pipe to its end, so none is bounded only because it stalls', () => {
  const isFinished = ({ made, ending }: Measure): boolean => made >= VALUES && ending === 'complete';
  expect([...measures].filter(([, { sudden, paced }]) => !isFinished(sudden) || !isFinished(paced))).toEqual([]);
});

it('recommends a bounded alternative for every unbounded pipeline', () => {
  expect(ADVICE.filter((code) => verdictOn(code) !== 'yes')).toEqual([]);
  const withoutAdvice = ROWS.filter(({ instead }) => !instead).flatMap(({ pipes }) => pipes);
  expect(withoutAdvice.filter((code) => verdictOn(code) !== 'yes')).toEqual([]);
});

it('leaves only bounded pipes out of the table', () => {
  const omitted = ROWS.filter(({ shown }) => !shown).flatMap(({ pipes }) => pipes);
  expect(omitted.filter((code) => verdictOn(code) !== 'yes')).toEqual([]);
});

it('gives all pipes of a row the same verdict', () => {
  expect(ROWS.filter(({ pipes }) => new Set(pipes.map(verdictOn)).size > 1)).toEqual([]);
});

it('shows what was measured', async () => {
  const rows = ROWS.flatMap(({ pipes, holds, shown, isSoft }) => {
    if (!shown) return [];
    const [operators, advice] = shown;
    const verdict = verdictOn(pipes[0] as string);
    return [[operators, isSoft && verdict === 'yes' ? 'soft limit' : verdict, holds, advice]];
  });
  const inOrder = ['yes', 'soft limit', 'by time', '**no**'].flatMap((verdict) =>
    rows.filter((row) => row[1] === verdict),
  );
  const page = withTable(read(PAGE), 'operators', () => [
    ['Operator', 'Bounded', 'What waits', 'Use instead'],
    ...inOrder,
  ]);
  await expect(page).toMatchFileSnapshot(fileURLToPath(new URL(PAGE, root)));
});
