import { Buffer } from 'node:buffer';
import type { Writable } from 'node:stream';
import { AppendedFile, type OutputFile } from './output-files.js';
import { statOf } from './stat.js';

const CHUNK = 64 * 1024;

/** Passes text on. Calls `written` once the operating system has it, or with the error. */
export type WriteText = (text: string | Buffer, written: (error?: Error | null) => void) => void;

/** Writes lines to a stream, many at a time, and tells when the reader of the stream is slower. */
export class TextOutput {
  /** Why a line could not be written. */
  failure: Error | undefined;
  private readonly stream: Writable;
  private readonly write: WriteText;
  /** What waits to be written: `bytes`, then `text`. */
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

  /** Returns a promise that resolves once the operating system has the line. It may be left alone. */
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

  /** Returns a promise if the stream holds more than it should. It resolves when there is room, or nobody to read. */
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

  /** Writes what waits. */
  private flush(): void {
    const { bytes, text, length, settle } = this;
    if (length === 0) return;
    this.bytes = [];
    this.text = '';
    this.length = 0;
    this.write(bytes.length > 0 ? Buffer.concat([...bytes, Buffer.from(text)]) : text, settle);
  }
}

/** Writes to a stream as a whole, also to one like `process.stdout` that is a file. With `file`, the stream only gets the errors. */
export function writerOf(stream: Writable & { readonly fd?: number }, file?: OutputFile): WriteText {
  const { fd } = stream;
  // On a disk that is nearly full, the stream writes a part of the text and reports no error.
  const target = file ?? (fd !== undefined && statOf(fd)?.isFile() ? new AppendedFile(fd, undefined) : undefined);
  if (!target) return (text, written) => void stream.write(text, written);
  let failure: Error | undefined;
  return (text, written) => {
    // What comes after a gap would be out of order.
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
