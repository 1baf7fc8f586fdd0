import type { PrintedText } from './printed-text.js';

/** Longer lines are cut into pieces, so that a worker that never ends its line cannot fill the memory. */
const PIECE = /.{1,16384}/gsu;

/**
 * Makes lines of what one worker prints. It keeps at most one unfinished line for each stream. Such a line ends when
 * another task prints to the same stream.
 */
export class LineSplitter {
  private readonly unfinished = new Map<PrintedText['stream'], PrintedText>();
  private readonly emit: (line: PrintedText) => void;

  constructor(emit: (line: PrintedText) => void) {
    this.emit = emit;
  }

  write(printed: PrintedText): void {
    const { stream, taskId, attempt } = printed;
    this.finish((line) => line.stream === stream && (line.taskId !== taskId || line.attempt !== attempt));
    const begun = this.unfinished.get(stream);
    const lines = ((begun?.text ?? '') + printed.text).split(/\r?\n/);
    const pieces = lines.flatMap((line) => line.match(PIECE) ?? ['']);
    const rest = pieces.pop() as string;
    for (const [i, text] of pieces.entries()) this.emit({ ...((i === 0 && begun) || printed), text });
    if (rest === '') this.unfinished.delete(stream);
    else this.unfinished.set(stream, { ...((pieces.length === 0 && begun) || printed), text: rest });
  }

  /** Emits the unfinished lines that `isOver` accepts. */
  finish(isOver: (line: PrintedText) => boolean): void {
    for (const line of [...this.unfinished.values()]) {
      if (!isOver(line)) continue;
      this.unfinished.delete(line.stream);
      this.emit(line);
    }
  }
}
