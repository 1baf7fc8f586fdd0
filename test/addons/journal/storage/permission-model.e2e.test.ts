import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT, start, temporaryFolder } from '../../../support/programs.js';

/** Its save waits for a timer that is due after that of the journal's flush. */
const MAIN = `import { setTimeout } from 'node:timers/promises';
import { saveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
const journal = fileJournal('job.journal', { id: String, replay: 'none', syncInterval: 1 });
await workerPool({ scheduler: [1, 2], worker: new URL('worker.mjs', import.meta.url), size: 1, journal })
  .pipe(saveWith((result) => setTimeout(10, result)))
  .forEach((result) => console.log(String(result)));
`;

it("runs and resumes under Node's permission model", async () => {
  const home = temporaryFolder();
  mkdirSync(join(home, 'node_modules'));
  symlinkSync(ROOT, join(home, 'node_modules/rearguard'), 'junction');
  writeFileSync(join(home, 'main.mjs'), MAIN);
  writeFileSync(join(home, 'worker.mjs'), 'export default (n) => 10 * n;');
  const flags = ['--permission', '--allow-fs-read=*', `--allow-fs-write=${home}`, '--allow-worker'];
  const run = () => start('node', [...flags, 'main.mjs'], home).ended;
  expect(await run()).toMatchObject({ code: 0, stdout: '10\n20\n' });
  expect(await run()).toMatchObject({ code: 0, stdout: '' });
});
