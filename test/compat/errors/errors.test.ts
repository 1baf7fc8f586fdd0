// The errors of real libraries, as a handler and a logger see them after they have left a worker.

import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { runProgram } from '../../support/launch.mjs';

const PROGRAM = fileURLToPath(new URL('./report.mjs', import.meta.url));
const BODY = { errors: [{ field: 'email', at: { line: [1, { column: 2 }] } }] };

describe.each(['thread', 'process'])('from a worker %s', (isolation) => {
  it.each([
    ['zod', 1, { name: 'ZodError', 'issues.0.path': ['amount'] }],
    ['http-errors', 2, { status: 503, statusCode: 503, expose: false, 'headers.retry-after': '7' }],
    ['got', 2, { 'response.body': BODY, 'response.headers.retry-after': '7', 'options.method': 'POST' }],
    ['axios', 2, { 'response.data': BODY, 'response.headers.retry-after': '7', 'config.method': 'post' }],
  ])('an error of %s keeps what its handler needs, and logs no part of the task', async (library, attempts, values) => {
    const args = [PROGRAM, library, isolation, ...Object.keys(values)];
    const report = JSON.parse((await runProgram(process.execPath, args)).stdout);
    expect(report.values).toEqual(values);
    expect(report.attempts).toBe(attempts);
    expect(report.log).toContain('the call failed');
    expect(report.log).not.toContain('made-up-password');
  });
});
