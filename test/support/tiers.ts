import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { TestProjectInlineConfiguration, TestUserConfig } from 'vitest/config';
import { ProjectSequencer } from '../../scripts/test-sequencer.mjs';

export const ROOT: string = fileURLToPath(new URL('../..', import.meta.url));

/** The settings that all tiers share. `setup` installs what the tier needs. A file in which no test ends for `stuckMinutes` fails the run. */
export const tier = (
  name: string,
  { setup = '', stuckMinutes }: { setup?: string; stuckMinutes: number },
): TestUserConfig => ({
  globalSetup: ['test/support/temporary-root.ts', setup].filter(Boolean),
  reporters: [
    join(ROOT, 'scripts/summary-reporter.mjs'),
    [join(ROOT, 'scripts/stuck-test-reporter.mjs'), { limitMs: stuckMinutes * 60_000 }],
    ['json', { outputFile: join(ROOT, `build/test-report.${name}.json`) }],
  ],
  sequence: { shuffle: true, sequencer: ProjectSequencer },
  expect: { poll: { timeout: 30_000 } },
  silent: 'passed-only',
});

/** The folders of `test` that the first tier runs. */
export const QUICK_FOLDERS: string[] = ['processes', 'integration', 'faults', 'contract', 'model', 'types', 'unit'];

/** Finds test files by their text, so that nobody has to keep a list. */
const filesWith = (text: RegExp): string[] =>
  QUICK_FOLDERS.flatMap((folder) =>
    readdirSync(join(ROOT, 'test', folder), { recursive: true, encoding: 'utf8' })
      .map((file) => `test/${folder}/${file.replaceAll('\\', '/')}`)
      .filter((file) => file.endsWith('.test.ts') && text.test(readFileSync(join(ROOT, file), 'utf8'))),
  );

/** These files replace modules or globals, set flags of V8 or wait for a warning that comes only once. So they cannot share a process. */
export const NEED_OWN_PROCESS: string[] = filesWith(
  /vi\.(mock|doMock|resetModules|stubGlobal)\(|setFlagsFromString|emitWarning/,
);

/** These files grow with `PROPERTY_RUNS`. */
const SIZED = filesWith(/\/property-runs\.js'/);

/** The first tier leaves these worlds of the explorer to the deep one. */
export const LARGE_WORLDS = 'test/model/explorer-large.test.ts';

/** A project for the deep tier: all properties and the explorer at full size, or larger if `PROPERTY_RUNS` says so. */
export function fullSize(name: 'explorer' | 'properties' | 'isolated'): TestProjectInlineConfiguration {
  const { PROPERTY_RUNS = '1' } = process.env;
  const explorer = [LARGE_WORLDS, 'test/model/explorer.test.ts'];
  return {
    extends: true,
    test: {
      name,
      env: { PROPERTY_RUNS },
      testTimeout: 600_000 * Number(PROPERTY_RUNS),
      // The explorer throws most of its copies away at once.
      ...(name === 'explorer'
        ? { include: explorer, execArgv: ['--max-semi-space-size=64'] }
        : {
            include: SIZED.filter((file) => NEED_OWN_PROCESS.includes(file) === (name === 'isolated')),
            exclude: explorer,
            isolate: name === 'isolated',
          }),
    },
  };
}
