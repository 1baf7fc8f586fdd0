// "Logging" in the guide on monitoring: how to keep the output of workers off stdout.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { newProject, ROOT, start } from '../../support/programs.js';

function run(files: Record<string, string>) {
  const home = newProject(join(ROOT, 'examples/monitoring'));
  for (const [name, code] of Object.entries(files)) writeFileSync(join(home, name), code);
  return start('node', ['main.js'], home).ended;
}

test.each(['thread', 'process'])('the console of a %s goes to stderr, and the program exits', async (isolation) => {
  const ending = await run({
    'main.js': `import { createPool } from 'rearguard';
      const pool = createPool(new URL('./stderr.worker.ts', import.meta.url), { size: 1, isolation: '${isolation}' });
      console.log(await pool.run('two words'));`,
  });
  expect(ending).toMatchObject({ code: 0, stdout: '2\n', stderr: 'counting words\n' });
});

test('a factory catches direct writes to stdout, and the program exits after close()', async () => {
  const ending = await run({
    'direct.worker.js': `import { exposeSolver } from 'rearguard/worker';
      exposeSolver((text) => process.stdout.write(text));`,
    'main.js': `import { Worker } from 'node:worker_threads';
      import { createPool } from 'rearguard';
      const pool = createPool(() => {
        const worker = new Worker(new URL('./direct.worker.js', import.meta.url), { stdout: true });
        worker.stdout.pipe(process.stderr, { end: false });
        return worker;
      }, { size: 1 });
      await pool.run('direct');
      await pool.close();`,
  });
  expect(ending).toMatchObject({ code: 0, stdout: '', stderr: 'direct' });
});
