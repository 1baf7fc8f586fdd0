/** Where progress is shown: a terminal, or any other object that text can be written to. */
export interface ProgressScreen {
  /** Writes text. */
  write(text: string): unknown;
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
  readonly rows?: number | undefined;
  /**
   * Whether colours are supported, as `tty.WriteStream.hasColors` tells, which respects `NO_COLOR` and `FORCE_COLOR`.
   */
  hasColors?(): boolean;
}

/** Draws lines on a screen. */
export interface Surface {
  readonly isLive: boolean;
  readonly hasColors: boolean;
  /** Maximum length of a line. It changes when a terminal is resized. */
  columns(): number;
  /** Replaces the lines that were drawn before. */
  draw(lines: readonly string[]): void;
  /** Writes text above the drawn lines. */
  print(text: string): void;
  /** Keeps the drawn lines on the screen and stops updating them. */
  leave(): void;
  /** Removes the drawn lines. */
  clear(): void;
}

/** Returns a surface that redraws its lines on a terminal. In pipes, files and CI it appends lines instead. */
export function surfaceOf(screen: ProgressScreen, env: Readonly<Record<string, string | undefined>>): Surface {
  const write = (text: string): void => void screen.write(`${text}\n`);
  return screen.isTTY && env.CI === undefined && env.TERM !== 'dumb' ? terminal(screen, write) : log(write);
}

const log = (write: (text: string) => void): Surface => ({
  isLive: false,
  hasColors: false,
  columns: () => Number.POSITIVE_INFINITY,
  draw: (lines) => lines.forEach(write),
  print: write,
  leave: () => undefined,
  clear: () => undefined,
});

const ERASE_LINE = '\u001b[2K';
const CURSOR_UP = '\u001b[1A';
const CURSOR_TO_START = '\u001b[G';
const WRAP_OFF = '\u001b[?7l';
const WRAP_ON = '\u001b[?7h';

/** Erases the row of the cursor and `count` rows above it. */
const eraseRows = (count: number): string =>
  count === 0 ? '' : ERASE_LINE + (CURSOR_UP + ERASE_LINE).repeat(count) + CURSOR_TO_START;

/** The cursor stays visible, because a process that is killed could not restore it. */
function terminal(screen: ProgressScreen, write: (text: string) => void): Surface {
  let drawn: readonly string[] = [];
  let visibleRows = 0;
  const draw = (lines: readonly string[]): void => {
    // Rows that scroll off the screen or wrap could not be erased. The cursor needs a row of its own.
    const height = Math.max((screen.rows || 24) - 1, 1);
    const rows = lines.flatMap((line) => line.split('\n')).slice(0, height);
    write(eraseRows(visibleRows) + WRAP_OFF + rows.join('\n') + WRAP_ON);
    drawn = lines;
    visibleRows = rows.length;
  };
  const clear = (): void => {
    if (visibleRows > 0) screen.write(eraseRows(visibleRows));
    visibleRows = 0;
  };
  return {
    isLive: true,
    hasColors: screen.hasColors?.() ?? false,
    // A line that fills the last column wraps.
    columns: () => Math.max((screen.columns ?? 80) - 1, 1),
    draw,
    print(text) {
      clear();
      write(text);
      if (drawn.length > 0) draw(drawn);
    },
    leave() {
      drawn = [];
      visibleRows = 0;
    },
    clear,
  };
}
