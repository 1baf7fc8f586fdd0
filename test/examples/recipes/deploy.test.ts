import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { itOnPosix } from '../../support/posix.js';
import { newProject, ROOT, start } from '../../support/programs.js';

itOnPosix('a server survives a broken deployment on SIGHUP, and takes up the next one', async () => {
  const home = newProject(join(ROOT, 'examples/recipes'));
  const server = start('node', ['deploy.ts', '0'], home);
  const [, port] = await server.until('stdout', /port (\d+)\n/);
  const answer = async () => (await fetch(`http://127.0.0.1:${port}`)).text();
  const deploy = (source: string): void => {
    writeFileSync(join(home, 'primes.worker.ts'), source);
    server.child.kill('SIGHUP');
  };

  deploy('a typing error');
  await server.until('stderr', /deployment failed: SpawnError/);
  expect(await answer()).toBe('25');

  deploy('export default () => "new";');
  await server.until('stdout', /deployed/);
  expect(await Promise.all([answer(), answer()])).toEqual(['new', 'new']);
});
