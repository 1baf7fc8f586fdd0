import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/programs.js';
import { ROOT } from '../support/tiers.js';

const REJECTED = [
  'state.round.now = 0;',
  'state.round.now++;',
  'state.round.now ||= 1;',
  "state.round['now'] = 0;",
  '[state.round.now] = [0];',
  '({ at: state.round.now } = task);',
  "(state.round as Pick<Round, 'now'>).now = 0;",
];
const ALLOWED = [
  "import { Round, state, task } from './round';",
  'task.at = state.round.now;',
  '[task.at] = [state.round.now];',
];
const OWNER = `export class Round { now = 0; tick() { this.now++; } }
  export const state = { round: new Round() };
  export const task = { at: 0 };`;

/** Runs the check on a project in which a step in one folder uses a class in another. */
function check(stepFolder: string, ownerFolder: string) {
  const project = temporaryFolder();
  for (const folder of [stepFolder, ownerFolder]) mkdirSync(join(project, 'src', folder), { recursive: true });
  writeFileSync(join(project, 'tsconfig.json'), '{ "compilerOptions": { "lib": ["es5"], "types": [] } }');
  writeFileSync(join(project, 'src', ownerFolder, 'round.ts'), OWNER);
  const owner = posix.relative(stepFolder, `${ownerFolder}/round`);
  const step = [...REJECTED, ...ALLOWED].join('\n').replace('./round', `./${owner}`);
  writeFileSync(join(project, 'src', stepFolder, 'step.ts'), step);
  const { status, stderr } = spawnSync(process.execPath, [join(ROOT, 'scripts/check-ownership.mjs'), project]);
  return { status, places: String(stderr).match(/\w+\.ts:\d+/g) };
}

it.each([
  ['dispatch', 'dispatch'],
  ['workers', 'workers'],
  ['pool', 'workers'],
  ['addons/journal/input', 'addons/journal'],
])('the check of ownership rejects each assignment in %s to a field of a class in %s', (step, owner) => {
  expect(check(step, owner)).toEqual({ status: 1, places: REJECTED.map((_, at) => `step.ts:${at + 1}`) });
});
