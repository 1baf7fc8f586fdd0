import { Buffer } from 'node:buffer';
import type { Writable } from 'node:stream';
import { AppendedFile, type OutputFile } from './output-files.js';
import { statOf } from './stat.js';

const CHUNK = 64 * 1024;

/** Writes text. Calls `written` once the operating system has it, or with the error. */
export type WriteText = (text: string | Buffer, written: (error?: Error | null) => void) => void;

/** Writes lines to a stream in batches, and exposes the stream's backpressure. */
export class TextOutput {
  /** Why a line could not be written. */
  failure: Error | undefined;
  private readonly stream: Writable;
  private readonly write: WriteText;
  /** The pending output consists of `bytes` followed by `text`. */
  private bytes: Uint8Array[] = [];
  private text = '';
  private length = 0;
  private written: Promise<void> = Promise.resolve();
  private settle: (error?: Error | null) => void = () => undefined;
  private drained: Promise<void> | undefined;

  /** @param write - used instead of the stream's own, for lines that have to appear above a progress display */
  constructor(stream: Writable, write: WriteText = writerOf(stream)) {
    this.stream = stream;
    this.write = write;
  }

  /** Returns a promise that resolves once the operating system has the line. It need not be awaited. */
  line(line: string | Uint8Array): Promise<void> {
    if (this.length === 0) {
      queueMicrotask(() => this.flush());
      this.written = new Promise((resolve, reject) => {
        this.settle = (error) => {
          if (!error) return resolve();
          this.failure ??= error;
          reject(error);
        };
      });
      this.written.catch(() => undefined);
    }
    this.length += line.length + 1;
    if (typeof line === 'string') this.text += `${line}\n`;
    else {
      this.bytes.push(Buffer.from(this.text), line);
      this.text = '\n';
    }
    const { written } = this;
    if (this.length >= CHUNK) this.flush();
    return written;
  }

  /** Returns a promise if the stream's buffer is full. It resolves when the stream drains or closes. */
  waitForDrain(): Promise<void> | undefined {
    if (!this.stream.writableNeedDrain || this.stream.destroyed) return undefined;
    this.drained ??= new Promise<void>((resolve) => {
      const done = (): void => {
        this.drained = undefined;
        this.stream.off('drain', done).off('close', done);
        resolve();
      };
      this.stream.on('drain', done).on('close', done);
    });
    return this.drained;
  }

  /** Writes the pending output. */
  private flush(): void {
    const { bytes, text, length, settle } = this;
    if (length === 0) return;
    this.bytes = [];
    this.text = '';
    this.length = 0;
    this.write(bytes.length > 0 ? Buffer.concat([...bytes, Buffer.from(text)]) : text, settle);
  }
}

/**
 * Returns a writer that detects partial writes, even if the stream is backed by a file. With `file`, the text goes
 * there, and the stream only receives errors.
 */
export function writerOf(stream: Writable & { readonly fd?: number }, file?: OutputFile): WriteText {
  const { fd } = stream;
  // On a disk that is nearly full, the stream writes a part of the text and reports no error.
  const target = file ?? (fd !== undefined && statOf(fd)?.isFile() ? new AppendedFile(fd, undefined) : undefined);
  if (!target) return (text, written) => void stream.write(text, written);
  let failure: Error | undefined;
  return (text, written) => {
    // Writing after a failed write would leave a gap in the output.
    if (failure) return written(failure);
    try {
      target.write(text);
    } catch (error) {
      failure = error as Error;
    }
    written(failure);
    if (failure) stream.emit('error', failure);
  };
}
