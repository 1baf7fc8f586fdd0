// The programs of "Talking to workers" survive a worker crash as the page describes, and then exit by themselves.
// Their ordinary output is checked with the page.
import { existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { newProject, ROOT, start } from '../../support/programs.js';

/** Creating the file is atomic, so only the first worker that gets here exits. */
const CRASH_ONCE = `
import { writeFileSync } from 'node:fs';
function crashOnce() {
  try { writeFileSync('crashed', '', { flag: 'wx' }); } catch { return; }
  process.exit(1);
}`;

/** Runs a copy of a program, with `statement` inserted into its worker file in front of the code `before`. */
async function runWithCrash(main: string, worker: string, before: string, statement: string) {
  const home = newProject(join(ROOT, 'examples/recipes'));
  symlinkSync(join(ROOT, 'test/compat/node_modules/comlink'), join(home, 'node_modules/comlink'), 'junction');
  const source = readFileSync(join(home, worker), 'utf8');
  writeFileSync(join(home, worker), source.replace(before, `${statement}; ${before}`) + CRASH_ONCE);
  const ended = await start('node', [main], home).ended;
  expect(existsSync(join(home, 'crashed'))).toBe(true);
  return ended;
}

test('a worker that crashes while it calls the main thread disturbs no task', async () => {
  const crash = "main.priceOf('tea'); crashOnce()";
  expect(await runWithCrash('call-main.ts', 'call-main.worker.ts', 'const prices', crash)).toMatchObject({
    code: 0,
    stdout: '[ 3, 7, 13 ]\n',
  });
});

test('after a crash, a key stays with the replacement, and the other workers keep their state', async () => {
  const crash = "if (visits.has('alan')) crashOnce()";
  expect(await runWithCrash('same-key.ts', 'visits.worker.ts', 'visits.set(', crash)).toMatchObject({
    code: 0,
    stdout: '[ 1, 1, 1 ]\n[ 2, 1, 2 ]\n[ 3, 2, 3 ]\n',
  });
});

test('if a worker crashes in a call to every worker, its replacement answers', async () => {
  const crash = "if (visits.has('alan')) crashOnce()";
  expect(await runWithCrash('every-worker.ts', 'visits.worker.ts', 'return [...visits', crash)).toMatchObject({
    code: 0,
    stdout: "[ [ 'ada' ], [], [ 'linus' ] ]\n",
  });
});
