// Writes the lines of the progress display to a terminal or a log, without disturbing other output.

import { spawn } from 'node:child_process';
import { noop } from 'rxjs';
import { ERASE_BELOW, endsLine, interceptTerminalWrites, liveDisplays } from '../../base/platform/node/live-display.js';

/** Returns a surface that redraws its lines on a terminal. In pipes, files and CI it appends lines instead. */
export function surfaceOf(screen: ProgressScreen, env: Readonly<Record<string, string | undefined>>): Surface {
  return screen.isTTY && env.CI === undefined && env.TERM !== 'dumb' ? new TerminalSurface(screen) : logSurface(screen);
}

/** Where progress is shown: a terminal, or any other object that text can be written to. */
export interface ProgressScreen {
  /** Writes text. */
  write(text: string): unknown;
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
  readonly rows?: number | undefined;
  /** Whether to use colours. In Node's own streams, this method respects `NO_COLOR` and `FORCE_COLOR`. */
  hasColors?(): boolean;
}

/** Draws lines on a screen. */
interface Surface {
  readonly isLive: boolean;
  readonly hasColors: boolean;
  /** Maximum length of a line. It changes when a terminal is resized. */
  columns(): number;
  /**
   * Whether another display needs the screen. On a terminal, that is any other, because the two would overwrite each
   * other. In a log, it is one that has opened `since` that time, and so takes over from this one.
   */
  isShared(since: number): boolean;
  /** Called before the first drawing. */
  open(): void;
  /** Replaces the lines that were drawn before. */
  draw(lines: readonly string[]): void;
  /** Writes a line above the drawn lines. */
  print(text: string): void;
  /** Removes the drawn lines for good. */
  close(): void;
}

/** For each log, when its latest display was opened. */
const openedAt = new WeakMap<ProgressScreen, number>();

/** Returns a surface that only appends lines, and never erases anything. */
function logSurface(screen: ProgressScreen): Surface {
  const print = (text: string): void => void screen.write(`${text}\n`);
  return {
    isLive: false,
    hasColors: false,
    columns: () => Infinity,
    isShared: (since) => (openedAt.get(screen) as number) >= since,
    open: () => openedAt.set(screen, performance.now()),
    draw: (lines) => lines.forEach(print),
    print,
    close: noop,
  };
}

/** Moves down in the same column, and scrolls at the bottom of the screen. */
const INDEX = '\u001bD';
const SAVE_CURSOR = '\u001b7';
const RESTORE_CURSOR = '\u001b8';
const NEXT_ROW = '\u001b[E';
const WRAP_OFF = '\u001b[?7l';
const WRAP_ON = '\u001b[?7h';
/** Erases the last column, where a terminal that does not wrap puts the last character of a long line. */
const END_ROW = '\u001b[999C\u001b[K\n';
const cursorUp = (rows: number): string => `\u001b[${rows}A`;

/**
 * Draws below the cursor, and leaves the cursor where other output ended. Nothing before the cursor is ever erased, so
 * even output that this process cannot see is kept. The cursor stays visible, because a killed process could not
 * restore it.
 */
class TerminalSurface implements Surface {
  readonly isLive = true;
  readonly hasColors: boolean;
  private readonly screen: ProgressScreen;
  private lines: readonly string[] = [];
  private isVisible = false;
  private isWriting = false;
  private cleanups: (() => void)[] = [];

  constructor(screen: ProgressScreen) {
    this.screen = screen;
    this.hasColors = screen.hasColors?.() ?? false;
  }

  /** The last column stays empty. */
  columns(): number {
    return Math.max((this.screen.columns ?? 80) - 1, 1);
  }

  isShared(): boolean {
    return liveDisplays().size > 1;
  }

  /** Arranges for the display to make room for other output, and to be erased when the process ends. */
  open(): void {
    // Erase the display on `exit`: Node prints an uncaught error after that event, in a way that cannot be intercepted.
    const close = (): void => this.close();
    process.prependListener('exit', close);
    liveDisplays().add(this);
    this.cleanups = [
      () => process.off('exit', close),
      () => liveDisplays().delete(this),
      // These two calls take effect now, and each returns the function that undoes it.
      interceptTerminalWrites((bytes, write) => this.makeRoomFor(() => write(bytes), endsLine(bytes))),
      eraseIfKilled(this.screen),
    ];
  }

  /** Replaces the display with as many of `lines` as fit the screen, and puts the cursor back where it was. */
  draw(lines: readonly string[]): void {
    // The cursor needs a row above the lines, and the last line feed one below them.
    const height = Math.max((this.screen.rows || 24) - 2, 1);
    const rows = lines.flatMap((line) => line.split('\n')).slice(0, height);
    // Scrolling comes first, because a saved position does not move with the text.
    const scroll = INDEX.repeat(rows.length + 1) + cursorUp(rows.length + 1);
    const text = `${SAVE_CURSOR}${NEXT_ROW}${WRAP_OFF}${rows.join(END_ROW)}${END_ROW}${RESTORE_CURSOR}${WRAP_ON}`;
    this.write(ERASE_BELOW + scroll + text);
    this.lines = lines;
    this.isVisible = true;
  }

  print(text: string): void {
    const isLineComplete = true;
    this.makeRoomFor(() => this.write(`${text}\n`), isLineComplete);
  }

  close(): void {
    this.erase();
    this.lines = [];
    for (const cleanup of this.cleanups.splice(0)) cleanup();
  }

  /** Erases the display, lets `write` print its text, and draws the display again below that. */
  private makeRoomFor(write: () => void, isLineComplete: boolean): void {
    // The display's own writes are intercepted too. They pass unchanged, or each drawing would cause another.
    if (this.isWriting) {
      write();
      return;
    }
    this.erase();
    write();
    // Redraw only after a complete line. Within a line, the next write may continue a character or an escape sequence.
    if (isLineComplete && this.lines.length > 0) this.draw(this.lines);
  }

  private erase(): void {
    if (!this.isVisible) return;
    this.isVisible = false;
    this.write(ERASE_BELOW);
  }

  private write(text: string): void {
    this.isWriting = true;
    try {
      this.screen.write(text);
    } finally {
      this.isWriting = false;
    }
  }
}

/**
 * After Ctrl-C, the shell would print its prompt over the display. A signal handler would not run while the main thread
 * is blocked, so a helper process erases the display if its input closes without a line. Returns a function that sends
 * the line.
 */
function eraseIfKilled(screen: ProgressScreen): () => void {
  const { fd } = screen as { readonly fd?: number };
  // The helper needs a file descriptor to write to, and `/bin/sh`. Without a helper, there is nothing to send.
  if (fd === undefined || process.platform === 'win32') return noop;
  try {
    const script = String.raw`read -r _ || printf '\033[J'`;
    const helper = spawn('/bin/sh', ['-c', script], { stdio: ['pipe', fd, 'ignore'], detached: true });
    // The helper is only cosmetic, so a failure to start it or to write to it is ignored.
    helper.on('error', noop).unref();
    helper.stdin?.on('error', noop);
    return () => void helper.stdin?.end('\n');
  } catch {
    // The permission model of Node forbids processes.
    return noop;
  }
}
