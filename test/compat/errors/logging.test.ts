// The monitoring guide advises a synchronous destination for pino in a worker.

import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { runProgram } from '../../support/launch.mjs';

const PROGRAM = fileURLToPath(new URL('./logging.mjs', import.meta.url));
const COUNT = 3_000;

it.each(['thread', 'process'])('a synchronous pino destination keeps every line of a worker %s', async (isolation) => {
  const { stdout } = await runProgram(process.execPath, [PROGRAM, isolation, String(COUNT)]);
  const lines = stdout.trim().split('\n');
  expect(lines).toHaveLength(COUNT);
  expect(new Set(lines.map((line) => JSON.parse(line).index)).size).toBe(COUNT);
});
