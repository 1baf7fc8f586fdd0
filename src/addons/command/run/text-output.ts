import { fstatSync, writeFileSync } from 'node:fs';
import type { Writable } from 'node:stream';

const CHUNK = 64 * 1024;

/** Passes text on. Calls `written` once the operating system has it, or with the error. */
export type WriteText = (text: string, written: (error?: Error | null) => void) => void;

/** Writes lines to a stream, many at a time, and tells when the reader of the stream is slower. */
export class TextOutput {
  /** Why a line could not be written. */
  failure: Error | undefined;
  private readonly stream: Writable;
  private readonly write: WriteText;
  private text = '';
  private written: Promise<void> = Promise.resolve();
  private settle: (error?: Error | null) => void = () => undefined;
  private drained: Promise<void> | undefined;

  /** @param write - used instead of the stream's own, for lines that have to appear above a progress board */
  constructor(stream: Writable, write: WriteText = writerOf(stream)) {
    this.stream = stream;
    this.write = write;
  }

  /** Returns a promise that resolves once the operating system has the line. It may be left alone. */
  line(text: string): Promise<void> {
    if (this.text === '') {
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
    this.text += `${text}\n`;
    const { written } = this;
    if (this.text.length >= CHUNK) this.flush();
    return written;
  }

  /** Returns a promise if the stream holds more than it should. It resolves when there is room, or nobody to read. */
  room(): Promise<void> | undefined {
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

  private flush(): void {
    const { text, settle } = this;
    this.text = '';
    if (text !== '') this.write(text, settle);
  }
}

/** Writes to a stream as a whole, also to one like `process.stdout` that is a file. */
export function writerOf(stream: Writable & { readonly fd?: number }): WriteText {
  const { fd } = stream;
  if (fd === undefined || !fstatSync(fd).isFile()) {
    return (text, written) => void stream.write(text, written);
  }
  // On a disk that is nearly full, the stream writes a part of the text and reports no error.
  return (text, written) => {
    try {
      writeFileSync(fd, text);
    } catch (error) {
      written(error as Error);
      stream.emit('error', error);
      return;
    }
    written();
  };
}
