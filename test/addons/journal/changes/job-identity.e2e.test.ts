import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { runCommand } from '../../../support/command.js';
import { folder } from '../../../support/journaled.js';

const WORKER = new URL('../../../../dist/node/worker.js', import.meta.url);

function write(path: string, text = ''): string {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return path;
}

const solver = (path: string, word: string): URL =>
  pathToFileURL(write(path, `import { exposeSolver } from '${WORKER}';\nexposeSolver(() => '${word}');`));

it('the command rejects another worker file, also with --id', async () => {
  const home = folder();
  const run = (file: string) => {
    solver(join(home, file), 'done');
    return runCommand(
      ['run', file, '--size', '1', '--journal', 'j', '--resume', '--only-new', '--id', 'a'],
      '{"a":1}\n',
      home,
    );
  };
  await run('resize.mjs');
  const refused = await run('upload.mjs');
  expect(refused).toMatchObject({ code: 1, stdout: '' });
  expect(refused.stderr).toContain('[resize.mjs, --id a], not [upload.mjs, --id a]');
});

it('the command rejects a different --id, continues with --force, and describes the job', async () => {
  const home = folder();
  solver(join(home, 'w.mjs'), 'done');
  const run = (...flags: string[]) =>
    runCommand(
      ['run', 'w.mjs', '--size', '1', '--journal', 'j', '--resume', '--only-new', ...flags],
      '{"a":1,"b":2}\n',
      home,
    );
  await run('--id', 'a');
  cpSync(join(home, 'j'), join(home, 'copy'));
  const [refused, description] = await Promise.all([run('--id', 'b'), runCommand(['journal', 'copy'], '', home)]);
  expect(refused).toMatchObject({ code: 1, stdout: '' });
  expect(refused.stderr).toContain('[w.mjs, --id a], not [w.mjs, --id b]');
  expect(refused.stderr).toContain('pass --force');
  expect(refused.stderr).not.toContain('option job');
  expect(description.stdout).toContain('\njob: w.mjs, --id a\n');
  expect(await run('--id', 'b', '--force')).toMatchObject({ code: 0, stdout: '"done"\n' });
});
