// Compares the public API with the reports in docs/api, one for each entry point, so that changes show up in review. Needs dist.
//   npm run api              fails if a report is stale
//   npm run api -- --write   accepts the API as it is
import { existsSync, mkdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { Extractor, ExtractorConfig } from '@microsoft/api-extractor';

const REPORTS = 'docs/api';
const TEMP = 'build/api';
const write = process.argv.includes('--write');

mkdirSync(REPORTS, { recursive: true });
for (const entry of [
  'index',
  'worker',
  'testing',
  'terminal',
  'report',
  'otel',
  'plugin',
  'journal',
  'nats',
  'threads',
]) {
  const isNew = !existsSync(`${REPORTS}/${entry}.api.md`);
  const config = ExtractorConfig.prepare({
    configObjectFullPath: undefined,
    packageJsonFullPath: resolve('package.json'),
    configObject: {
      projectFolder: process.cwd(),
      mainEntryPointFilePath: resolve(`dist/types/${entry}.d.cts`),
      compiler: {
        overrideTsconfig: {
          compilerOptions: {
            target: 'ES2022',
            lib: ['ES2023', 'ESNext.Disposable'],
            module: 'nodenext',
            moduleResolution: 'nodenext',
            types: ['node'],
            strict: true,
            skipLibCheck: true,
          },
          files: [`dist/types/${entry}.d.cts`],
        },
      },
      apiReport: {
        enabled: true,
        // Types without an exported name are part of the API too.
        includeForgottenExports: entry !== 'nats',
        reportFileName: `${entry}.api.md`,
        reportFolder: resolve(REPORTS),
        reportTempFolder: resolve(TEMP),
      },
      docModel: { enabled: false },
      dtsRollup: { enabled: false },
      tsdocMetadata: { enabled: false },
      messages: {
        extractorMessageReporting: {
          default: { logLevel: 'warning' },
          'ae-missing-release-tag': { logLevel: 'none' },
          'ae-undocumented': { logLevel: 'none' },
          'ae-unresolved-link': { logLevel: 'none' },
          'ae-forgotten-export': { logLevel: 'none' },
        },
        tsdocMessageReporting: { default: { logLevel: 'none' } },
      },
    },
  });
  const result = Extractor.invoke(config, { localBuild: write, messageCallback });
  if (result.succeeded || (isNew && write)) continue;
  process.exitCode = 1;
  if (result.apiReportChanged) {
    console.error(
      `${entry}: the public API is not what ${REPORTS} says (see ${TEMP}); \`npm run api -- --write\` accepts it`,
    );
  }
}

function messageCallback(message) {
  message.handled = message.category === 'console' && message.logLevel !== 'error';
}
