// Mutation testing, by hand: see test/README.md. Workers load `dist`, so only code that the main thread runs is mutated.
export default {
  testRunner: 'vitest',
  // Tests of signals need a process. `related` would choose nearly every file, because they import the entry point.
  vitest: { configFile: 'test/config/mutation.config.ts', pool: 'forks', related: false },
  ignorePatterns: [
    '/*',
    '!/src',
    '!/test',
    '/test/compat',
    '!/dist',
    '!/docs',
    '!/package.json',
    '!/tsconfig.json',
    '!/vitest.config.ts',
  ],
  disableTypeChecks: false,
  // Above Vitest's limits, which end a hang without a restart of the runner.
  timeoutMS: 60_000,
  dryRunTimeoutMinutes: 20,
  incremental: true,
  incrementalFile: 'build/mutation/incremental.json',
  tempDirName: 'build/mutation/sandboxes',
  reporters: ['progress', 'clear-text', 'html'],
  clearTextReporter: { reportTests: false, logTests: false },
  htmlReporter: { fileName: 'build/mutation/index.html' },
};
