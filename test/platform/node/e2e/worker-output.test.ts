import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../../../support/leaks.js';

expectNothingLeftBehind();

it.each(['url', 'factory'])(
  'a worker given as a %s prints to the streams of the process, from its start to its end',
  async (kind) => {
    const file = fileURLToPath(new URL('../../../fixtures/prints.mjs', import.meta.url));
    const { stdout, stderr } = await promisify(execFile)('node', [file, kind]);
    expect(stdout).toBe('loads\nsets up\nsolves task\ntears down, without a line break');
    expect(stderr).toMatch(/^loads, to stderr\n.*Warning: be careful/);
  },
);

describe.each(['thread', 'process'])('the inherited output of a %s', (isolation) => {
  const file = fileURLToPath(new URL('../../../fixtures/output-order.mjs', import.meta.url));

  it.each(['result', 'error', 'partial'])('is written before the %s is delivered', async (ending) => {
    const printed = await promisify(execFile)('node', [file, isolation, ending], { maxBuffer: 2 ** 22 });
    for (const text of [printed.stdout, printed.stderr]) expect(text.split('\n').indexOf('delivered')).toBe(3000);
  });
});
