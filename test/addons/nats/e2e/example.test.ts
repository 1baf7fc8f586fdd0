import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ROOT, start, temporaryFolder } from '../../../support/programs.js';

const startExample = (env: Record<string, string>) =>
  start('node', ['build/examples/distributed/main.js', 'docs/assets/snippets/servers'], ROOT, env);

/** The files in the example's temporary folder, and the processes that have inherited it. */
function leftovers(folder: string): string[] {
  const hasInherited = (pid: string): boolean => {
    try {
      return readFileSync(`/proc/${pid}/environ`, 'utf8').includes(`TMPDIR=${folder}`);
    } catch {
      return false;
    }
  };
  return [...readdirSync(folder), ...readdirSync('/proc').filter(hasInherited)];
}

test('the distributed example compresses every file, and leaves nothing behind', async () => {
  const TMPDIR = temporaryFolder();
  const { code, stdout } = await startExample({ TMPDIR }).ended;
  const files = [...stdout.matchAll(/^consumer [12]: (\d+) files/gm)].reduce((sum, [, n]) => sum + Number(n), 0);
  expect({ code, files }).toEqual({ code: 0, files: readdirSync(`${ROOT}/docs/assets/snippets/servers`).length });
  expect(leftovers(TMPDIR)).toEqual([]);
});

test('it leaves nothing behind when it is killed', async () => {
  const TMPDIR = temporaryFolder();
  const example = startExample({ TMPDIR });
  await example.until('stdout', /Compressing/);
  example.signal('SIGKILL');
  await expect.poll(() => leftovers(TMPDIR), { timeout: 60_000 }).toEqual([]);
});

test('it prints instructions if nats-server is missing', async () => {
  const stderr = expect.stringMatching(/found no nats-server .*: choose another executable/);
  expect(await startExample({ NATS_SERVER_BIN: 'missing' }).ended).toEqual({ code: 1, stdout: '', stderr });
});
