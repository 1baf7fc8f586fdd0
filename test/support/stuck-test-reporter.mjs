import { subscribe } from 'node:diagnostics_channel';

/**
 * Reports a file in which no test has finished for `limitMs`, and kills the test processes so that the run fails
 * instead of hanging. A test timeout is a timer in the same process, so it never fires in an infinite loop. There is
 * no limit per file, because a file can take many times longer on a busy machine.
 */
export default class StuckTestReporter {
  #timers = new Map();
  #processes = new Set();
  #limitMs;

  constructor({ limitMs }) {
    this.#limitMs = limitMs;
  }

  onInit() {
    subscribe('child_process', ({ process: child }) => {
      this.#processes.add(child);
      child.once('exit', () => this.#processes.delete(child));
    });
  }

  onTestModuleQueued(file) {
    this.#timers.set(file.id, setTimeout(() => this.#abortRun(file), this.#limitMs).unref());
  }

  onTestCaseResult(test) {
    this.#timers.get(test.module.id)?.refresh();
  }

  onTestModuleEnd(file) {
    clearTimeout(this.#timers.get(file.id));
    this.#timers.delete(file.id);
  }

  #abortRun({ relativeModuleId }) {
    console.error(
      `No test of ${relativeModuleId} has ended for ${this.#limitMs / 1000} s. All running tests are killed.`,
    );
    for (const timer of this.#timers.values()) clearTimeout(timer);
    // Vitest does not say which process runs a file.
    for (const child of this.#processes) if (child.connected) child.kill('SIGKILL');
  }
}
