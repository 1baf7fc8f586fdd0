import { createInterface } from 'node:readline';
import { PassThrough, type Writable } from 'node:stream';
import { filter, type Subscription, take } from 'rxjs';
import { type Progress, showProgress, type Watchable } from '../../monitor/terminal/show-progress.js';
import type { OutputFile } from './output-files.js';
import { TextOutput, type WriteText, writerOf } from './text-output.js';

/**
 * Writes results to stdout and everything else to stderr. If both are the same terminal, both appear above the progress
 * display.
 */
export class TerminalOutput {
  /** The command's own streams. Those of `process` are redirected for the workers. */
  readonly stdout: NodeJS.WriteStream = process.stdout;
  readonly stderr: NodeJS.WriteStream = process.stderr;
  readonly results: TextOutput;
  readonly messages: TextOutput;
  /** Whether progress is shown, on a terminal or as lines. */
  readonly showsProgress: boolean;
  private readonly restoreOutput: () => void;
  private progress: Progress | undefined;

  /** @param file - where the results go, if that is a file */
  constructor(when: 'auto' | 'always' | 'never', file?: OutputFile) {
    const { stdout, stderr } = this;
    this.showsProgress = when === 'always' || (when === 'auto' && stderr.isTTY);
    this.results = new TextOutput(stdout, file ? writerOf(stdout, file) : this.writer(stdout));
    this.messages = new TextOutput(stderr, this.writer(stderr));
    // What workers print must neither come between the results nor be overwritten by the progress display.
    this.restoreOutput = redirectOutput(this.showsProgress && stderr.isTTY ? linesTo(this.messages) : stderr);
  }

  watch(pool: Watchable, total?: number): void {
    if (!this.showsProgress) return;
    const { stdout, stderr } = this;
    this.progress = showProgress(pool, { screen: stdout.isTTY && stderr.isTTY ? stdout : stderr, total });
  }

  /** Explains the graceful shutdown when a signal starts it. */
  announceInterrupt({ status$ }: Watchable): Subscription {
    const interrupted$ = status$.pipe(
      // A signal sets the exit code before it closes the pool.
      filter(({ closing }) => closing && process.exitCode !== undefined),
      take(1),
    );
    return interrupted$.subscribe(() => {
      this.messages.line('rearguard run: interrupted: waiting for running tasks; interrupt again to stop immediately');
    });
  }

  /** Stops the progress display. Later output appears below it. */
  end(): void {
    this.restoreOutput();
    this.progress?.end();
    this.progress = undefined;
  }

  private writer(stream: NodeJS.WriteStream): WriteText {
    const write = writerOf(stream);
    return (text, written) => {
      if (!this.progress || !stream.isTTY) return write(text, written);
      this.progress.log(String(text).replace(/\n$/, ''));
      // Writes are ordered, so this callback runs after the text has been written.
      write('', written);
    };
  }
}

/** Replaces the streams that workers print to. Returns a function that flushes `target` and sends later output to stderr. */
function redirectOutput(target: Writable): () => void {
  const { stderr } = process;
  // Each worker pipes two streams into it.
  let current = target.setMaxListeners(0);
  // If the reader of stderr has gone, the output must be discarded instead of piling up.
  target.on('unpipe', (source) => source.resume());
  for (const name of ['stdout', 'stderr']) Object.defineProperty(process, name, { get: () => current });
  return () => {
    current = stderr;
    if (target !== stderr) target.end();
  };
}

/** Returns a stream that writes complete lines to `output`. */
function linesTo(output: TextOutput): Writable {
  const input = new PassThrough();
  createInterface({ input })
    .on('line', (line) => output.line(line))
    // A worker that does not stop may still print after the stream has ended.
    .on('error', () => undefined);
  return input;
}
