import { expect, test } from 'vitest';
import { runExample, start } from '../../../support/programs.js';

test('the program for threads.js prints the same with one import changed', async () => {
  const ended = await runExample('docs/snippets/migration/threads/one-import/main.js');
  expect(ended).toEqual({ code: 0, stdout: '838860\n', stderr: '' });
});

test.each([[], ['--no-experimental-require-module']])(
  'a CommonJS program %j stays alive until its tasks settle, although its workers are unreferenced',
  async (...options) => {
    const ended = await start('node', [...options, 'test/fixtures/threads-pool/program.cjs']).ended;
    expect(ended).toEqual({ code: 0, stdout: 'WorkerLostError\n3\n', stderr: '' });
  },
);

test.each(['nodenext', 'preserve'])('a program has the types of threads.js with module: %s', async (module) => {
  const options = [
    '--ignoreConfig',
    '--noEmit',
    '--strict',
    '--skipLibCheck',
    '--target',
    'es2022',
    '--module',
    module,
  ];
  const tsc = ['node_modules/@typescript/native/bin/tsc', ...options, 'test/fixtures/threads-pool/typed.mts'];
  expect(await start('node', tsc).ended).toEqual({ code: 0, stdout: '', stderr: '' });
});
