import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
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

it('the check of ownership rejects each assignment to a field of a class from another file', () => {
  const project = temporaryFolder();
  mkdirSync(join(project, 'src/dispatch'), { recursive: true });
  writeFileSync(join(project, 'tsconfig.json'), '{ "compilerOptions": { "lib": ["es5"], "types": [] } }');
  writeFileSync(join(project, 'src/dispatch/round.ts'), OWNER);
  writeFileSync(join(project, 'src/dispatch/step.ts'), [...REJECTED, ...ALLOWED].join('\n'));
  const { status, stderr } = spawnSync(process.execPath, [join(ROOT, 'scripts/check-ownership.mjs'), project]);
  expect(String(stderr).match(/\w+\.ts:\d+/g)).toEqual(REJECTED.map((_, at) => `step.ts:${at + 1}`));
  expect(status).toBe(1);
});
