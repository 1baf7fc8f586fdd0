import { filter, type Subscription, take } from 'rxjs';
import { type Progress, showProgress, type Watchable } from '../../monitor/terminal/show-progress.js';
import type { OutputFile } from './output-files.js';
import { TextOutput, type WriteText, writerOf } from './text-output.js';

/**
 * What the command writes: results to stdout, everything else to stderr. If both are the same terminal, both appear
 * above the progress display.
 */
export class RunScreen {
  readonly results: TextOutput;
  readonly messages: TextOutput;
  /** Whether progress is shown, on a terminal or as lines. */
  readonly showsProgress: boolean;
  private progress: Progress | undefined;

  /** @param file - where the results go, if that is a file */
  constructor(when: 'auto' | 'always' | 'never', file?: OutputFile) {
    const { stdout, stderr } = process;
    this.showsProgress = when === 'always' || (when === 'auto' && stderr.isTTY);
    this.results = new TextOutput(stdout, file ? writerOf(stdout, file) : this.writer(stdout));
    this.messages = new TextOutput(stderr, this.writer(stderr));
  }

  watch(pool: Watchable): void {
    if (!this.showsProgress) return;
    const { stdout, stderr } = process;
    this.progress = showProgress(pool, { screen: stdout.isTTY && stderr.isTTY ? stdout : stderr });
  }

  /** Explains the graceful shutdown when a signal starts it. */
  announceInterrupt({ status$ }: Watchable): Subscription {
    const interrupted$ = status$.pipe(
      // A signal sets the exit code before it closes the pool.
      filter(({ closing }) => closing && process.exitCode !== undefined),
      take(1),
    );
    return interrupted$.subscribe(() => {
      this.messages.line('rearguard run: interrupted: finishes the running tasks; a second signal stops at once');
    });
  }

  /** Ends the progress. What is written from now on comes below it. */
  end(): void {
    this.progress?.end();
    this.progress = undefined;
  }

  private writer(stream: NodeJS.WriteStream): WriteText {
    const write = writerOf(stream);
    return (text, written) => {
      if (!this.progress || !stream.isTTY) return write(text, written);
      this.progress.log(String(text).replace(/\n$/, ''));
      // Comes after the text.
      write('', written);
    };
  }
}
