// Reads vitest's JSON reports and prints `N passed, N failed` as the last line: `node test/support/count-tests.mjs <exit code of the steps> <report>...`.
// A file that could not be loaded counts as failed. So does a run that failed for a reason outside its tests.
import { readFileSync } from 'node:fs';

function read(file) {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch (error) {
    console.log(`no report of the tests: ${error.message}`);
    return { success: false, numPassedTests: 0, numFailedTests: 0, testResults: [] };
  }
}

const [exitCode, ...files] = process.argv.slice(2);
const reports = files.map(read);
const total = (count) => reports.reduce((sum, report) => sum + (report[count] ?? 0), 0);
const passed = total('numPassedTests');
const broken = reports
  .flatMap(({ testResults }) => testResults)
  .filter(
    ({ status, assertionResults }) =>
      status === 'failed' && !assertionResults.some((result) => result.status === 'failed'),
  );
const counted = total('numFailedTests') + broken.length;
const good = reports.every(({ success }) => success) && exitCode === '0';
const failed = counted === 0 && !good ? 1 : counted;
const skipped = total('numPendingTests') + total('numTodoTests');

for (const { name, message } of broken) console.log(`could not run ${name}: ${message}`);
if (skipped > 0) console.log(`${skipped} skipped`);
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed === 0 && passed > 0 ? 0 : 1;
