import { createLogUpdate } from 'log-update';

/** Where progress is shown: a terminal, or any other object that text can be written to. */
export interface ProgressScreen {
  /** Writes text. */
  write(text: string): unknown;
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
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

function terminal(screen: ProgressScreen, write: (text: string) => void): Surface {
  // The cursor stays visible, because a process that is killed could not restore it.
  const update = createLogUpdate(screen as never, { showCursor: true });
  let drawn: readonly string[] = [];
  const draw = (lines: readonly string[]): void => {
    drawn = lines;
    update(lines.join('\n'));
  };
  return {
    isLive: true,
    hasColors: screen.hasColors?.() ?? false,
    // A line that fills the last column wraps.
    columns: () => Math.max((screen.columns ?? 80) - 1, 1),
    draw,
    print(text) {
      update.clear();
      write(text);
      if (drawn.length > 0) draw(drawn);
    },
    leave() {
      drawn = [];
      update.done();
    },
    clear: () => update.clear(),
  };
}
