import { subscribe } from 'node:diagnostics_channel';

/**
 * Names a file in which no test has ended for `limitMs`, and kills the processes of the tests, so that the run goes on and fails.
 * The time limit of a test is a timer in its own process. It never fires in an endless loop, such as virtual time that goes on for ever.
 * A whole file has no limit: on a busy machine, it takes many times as long as alone.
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
    this.#timers.set(file.id, setTimeout(() => this.#giveUp(file), this.#limitMs).unref());
  }

  onTestCaseResult(test) {
    this.#timers.get(test.module.id)?.refresh();
  }

  onTestModuleEnd(file) {
    clearTimeout(this.#timers.get(file.id));
    this.#timers.delete(file.id);
  }

  #giveUp({ relativeModuleId }) {
    console.error(
      `No test of ${relativeModuleId} has ended for ${this.#limitMs / 1000} s. All running tests are killed.`,
    );
    for (const timer of this.#timers.values()) clearTimeout(timer);
    // Vitest does not say which process runs a file.
    for (const child of this.#processes) if (child.connected) child.kill('SIGKILL');
  }
}
