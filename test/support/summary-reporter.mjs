import { PassThrough } from 'node:stream';
import { DefaultReporter } from 'vitest/node';

const PROGRESS_INTERVAL_MS = 5_000;

/**
 * Shows progress, and then one line for each project and one for coverage. The first line of a failure is printed
 * when it happens, and the full report at the end.
 * What workers and child processes print is held back, and shown only if the run fails.
 */
export default class SummaryReporter extends DefaultReporter {
  /** By project: when its first file began and its last one ended. */
  #spans = new Map();
  #printed = [];
  #streams;
  #progress;
  #progressTimer;

  onTestRunStart(specifications) {
    super.onTestRunStart(specifications);
    this.#spans.clear();
    this.#progress = { from: performance.now(), total: specifications.length, files: 0, passed: 0, failed: 0 };
    // On a terminal, the base class draws a live summary instead.
    if (!this.isTTY) this.#progressTimer = setInterval(() => this.#printProgress(), PROGRESS_INTERVAL_MS).unref();
    // Vitest pipes the output of its child processes into these streams. Its own output bypasses them.
    const { logger } = this.ctx;
    this.#streams = { outputStream: logger.outputStream, errorStream: logger.errorStream };
    const held = new PassThrough().on('data', (chunk) => this.#printed.push(chunk));
    held.columns = logger.getColumns();
    // One process that ends must not close it for the others.
    held.end = () => held;
    Object.assign(logger, { outputStream: held.setMaxListeners(100), errorStream: held });
  }

  #printProgress() {
    const { from, total, files, passed, failed } = this.#progress;
    const seconds = `${Math.round((performance.now() - from) / 1000)}`.padStart(4);
    this.log(`${seconds} s  ${files}/${total} files, ${passed} tests passed, ${failed} failed`);
  }

  onTestCaseResult(test) {
    super.onTestCaseResult(test);
    const { state } = test.result();
    if (state === 'passed' || state === 'failed') this.#progress[state]++;
    if (state === 'failed') this.#printFailure(test);
  }

  #printFailure(test) {
    const [error] = test.result().errors;
    const [firstLine, ...rest] = String(error?.message).trim().split('\n');
    // A run may be stopped before the full report, and a failed property cannot be repeated without its seed.
    const lines = [firstLine, ...rest.filter((line) => line.startsWith('{ seed:'))];
    this.log(`FAIL  ${test.module.relativeModuleId} > ${test.fullName}\n      ${lines.join('\n      ')}`);
  }

  onTestModuleQueued(file) {
    super.onTestModuleQueued(file);
    if (!this.#spans.has(file.project)) this.#spans.set(file.project, { from: performance.now(), files: 0, tests: 0 });
  }

  onTestModuleEnd(file) {
    super.onTestModuleEnd(file);
    this.#progress.files++;
    const span = this.#spans.get(file.project);
    if (!span) return;
    span.to = performance.now();
    span.files++;
    span.tests += [...file.children.allTests()].length;
  }

  printTestModule(file) {
    if (file.state() === 'failed') super.printTestModule(file);
  }

  printTestCase() {
    // Failed tests have already been printed, and the others are only counted.
  }

  onCoverage(coverage) {
    this.coverage = coverage.getCoverageSummary();
  }

  onTestRunEnd(files, errors, reason) {
    clearInterval(this.#progressTimer);
    Object.assign(this.ctx.logger, this.#streams);
    const printed = Buffer.concat(this.#printed.splice(0));
    if (printed.length > 0 && (reason !== 'passed' || errors.length > 0))
      this.error(`\nWhat the tests and their workers printed:\n${printed}`);
    super.onTestRunEnd(files, errors, reason);
  }

  reportTestSummary(...details) {
    const width = Math.max(11, ...[...this.#spans.keys()].map(({ name }) => name.length));
    for (const [{ name }, { from, to = performance.now(), files, tests }] of this.#spans) {
      const [seconds, ...counts] = [Math.round((to - from) / 1000), files, tests].map((n) => `${n}`.padStart(4));
      this.log(`${name.padStart(width)} ${seconds} s ${counts[0]} files ${counts[1]} tests`);
    }
    if (this.coverage) {
      const { lines, branches } = this.coverage;
      this.log(`\n   Coverage  ${lines.pct} % of ${lines.total} lines, ${branches.pct} % of branches`);
    }
    super.reportTestSummary(...details);
  }
}
