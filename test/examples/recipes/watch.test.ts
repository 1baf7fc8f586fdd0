// "Watch a folder" in the guide on schedulers.
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { startExample, temporaryFolder } from '../../support/programs.js';
import { waitUntil } from '../../support/wait-for.js';

test('the watcher compresses old, new and growing files, survives a failure, and stops at Ctrl-C', async () => {
  const home = temporaryFolder();
  const [input, output] = [join(home, 'in'), join(home, 'out')];
  const hasCopy = (name: string, text: string) => () => {
    const path = join(output, `${name}.gz`);
    return existsSync(path) && gunzipSync(readFileSync(path)).toString() === text;
  };
  mkdirSync(join(input, 'folder'), { recursive: true });
  writeFileSync(join(input, 'old'), 'was there');

  const running = startExample('examples/schedulers/watch.ts', input, output);
  await waitUntil(hasCopy('old', 'was there'));
  writeFileSync(join(input, 'new'), 'start');
  await waitUntil(hasCopy('new', 'start'));
  for (let piece = 0; piece < 50; piece++) appendFileSync(join(input, 'new'), '.');
  await waitUntil(hasCopy('new', `start${'.'.repeat(50)}`));
  await running.until('stderr', /^folder: .*EISDIR/m);
  running.signal('SIGINT');

  expect(await running.ended).toMatchObject({ code: 130, stdout: expect.stringMatching(/Stopped\n$/) });
});
