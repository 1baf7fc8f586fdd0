// The tests that Stryker runs: the files that `TESTS` names, in that order, until one test fails.
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import base from '../../vitest.config.js';
import { ROOT } from '../support/tiers.js';

const { TESTS = '**/*.unit', HANG_MS = '4000' } = process.env;
const include = TESTS.split(' ').map((name) => `test/${name}.test.ts`);
const rank = ({ moduleId }: TestSpecification): number => include.findIndex((file) => moduleId.endsWith(file));

class NamedOrder extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return files.toSorted((a, b) => rank(a) - rank(b));
  }
}

const { projects: _, ...test } = base.test ?? {};

export default defineConfig({
  ...base,
  root: ROOT,
  test: {
    ...test,
    include,
    exclude: ['test/compat/**'],
    // Without backpressure, a test with an endless scheduler would take all the memory.
    execArgv: ['--max-old-space-size=700'],
    isolate: TESTS.includes('.isolated'),
    reporters: [{}],
    sequence: { sequencer: NamedOrder },
    // Many mutants keep a pool from ending. On a busy machine, raise this, or slow tests will count as kills.
    testTimeout: Number(HANG_MS),
    hookTimeout: Number(HANG_MS),
  },
});
