import { PassThrough } from 'node:stream';
import { DefaultReporter } from 'vitest/node';

/**
 * Vitest's default reporter, but what workers and child processes print is shown only if the run fails. Many tests crash
 * workers on purpose, and their warnings would make a passing run look broken.
 */
export default class QuietReporter extends DefaultReporter {
  #printed = [];
  #streams;

  onTestRunStart(specifications) {
    super.onTestRunStart(specifications);
    // Vitest pipes the output of its child processes into these streams. Its own output bypasses them.
    const { logger } = this.ctx;
    this.#streams = { outputStream: logger.outputStream, errorStream: logger.errorStream };
    const held = new PassThrough().on('data', (chunk) => this.#printed.push(chunk));
    held.columns = logger.getColumns();
    // One process that ends must not close it for the others.
    held.end = () => held;
    Object.assign(logger, { outputStream: held.setMaxListeners(100), errorStream: held });
  }

  onTestRunEnd(files, errors, reason) {
    Object.assign(this.ctx.logger, this.#streams);
    const printed = Buffer.concat(this.#printed.splice(0));
    if (printed.length > 0 && (reason !== 'passed' || errors.length > 0))
      this.error(`\nWhat the tests and their workers printed:\n${printed}`);
    super.onTestRunEnd(files, errors, reason);
  }
}
