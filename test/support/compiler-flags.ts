// Runs before each file of `npm test`. In short tests, V8 spends more time on inlining than the inlined code saves.
// However, a changed flag invalidates Node's code cache, which slows down the start of every thread. Inlining is
// therefore disabled only for files that appear to start no workers. A wrong guess affects nothing but the duration.
import { readFileSync } from 'node:fs';
import { setFlagsFromString } from 'node:v8';
import { expect } from 'vitest';

const STARTS_WORKERS = /anyWorker|runPool|describeContract|fixture|typedFixture|\bopen\b.*\/pools\.js/;

const source = readFileSync(expect.getState().testPath as string, 'utf8');
setFlagsFromString(STARTS_WORKERS.test(source) ? '--turbo-inlining' : '--no-turbo-inlining');
