import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { errorLocation, withLocation } from '../../../src/addons/report/error-location.js';
import { TaskError } from '../../../src/errors.js';

const thrownAt = (frames: readonly string[], message = 'no', cause?: unknown): Error =>
  Object.assign(new Error(message, { cause }), {
    stack: [`Error: ${message}`, ...frames.map((frame) => `    at ${frame}`)].join('\n'),
  });
const failed = (cause: unknown): Error => new TaskError('task 1 failed', 1, 1, { cause });
const POOL = 'run (file:///app/node_modules/rearguard/dist/node/worker.js:9:9)';
const PACKAGE = 'parse (/app/node_modules/yaml/index.js:1:2)';

it.each([
  ['a function', ['solve (file:///app/a.mjs:3:4)', POOL], '/app/a.mjs:3:4'],
  ['an anonymous function', ['async file:///app/a%20b.mjs?v=1:3:4'], '/app/a b.mjs:3:4'],
  ['CommonJS, with brackets in the path', ['Object.solve [as a] (/app (old)/a.cjs:3:4)'], '/app (old)/a.cjs:3:4'],
  ['the same without a name', ['/app (old)/a.cjs:3:4'], '/app (old)/a.cjs:3:4'],
  ['a Windows path', ['solve (C:\\app\\a.cjs:3:4)'], 'C:\\app\\a.cjs:3:4'],
  ['the working directory', [`${pathToFileURL('lib/a.mjs')}:3:4`], `${join('lib', 'a.mjs')}:3:4`],
  ['the caller of Node', ['JSON.parse (<anonymous>)', 'open (node:fs:1:2)', '/app/a.js:3:4'], '/app/a.js:3:4'],
  ['the caller of eval', ['eval (eval at f (/app/a.js:1:1), <anonymous>:1:1)', 'f (/app/a.js:3:4)'], '/app/a.js:3:4'],
  ['the caller of a package', [PACKAGE, '/app/a.js:3:4'], '/app/a.js:3:4'],
  ['a package with no visible caller', [POOL, PACKAGE], '/app/node_modules/yaml/index.js:1:2'],
  ['frames of the pool are ignored', [POOL], undefined],
])('the location of an error: %s', (_, frames, place) => {
  expect(errorLocation(failed(thrownAt(frames)))).toBe(place);
});

it('is not in a stack that the message quotes, and is added to the first line', () => {
  const error = failed(thrownAt(['/app/a.js:3:4'], 'Command failed\n    at /other/b.js:1:1'));
  expect(withLocation('one\ntwo', error)).toBe('one (/app/a.js:3:4)\ntwo');
});

it('is that of a cause, if the error has none', () => {
  expect(errorLocation(failed(thrownAt([], 'no', thrownAt(['/app/a.js:3:4']))))).toBe('/app/a.js:3:4');
});

it('is unknown for non-errors and circular causes', () => {
  const circle = thrownAt([]);
  circle.cause = circle;
  expect([failed('text'), failed(undefined), failed(circle)].map(errorLocation)).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});
