import { type InlineWorkerOptions, inlineWorker } from 'rearguard/testing';
import { concatMap, delay, from, type Observable, of, tap } from 'rxjs';
import { vi } from 'vitest';
import { marbleText, type Row } from './marble-text.js';

export const FRAME_MS = 10;

/** An Observable that emits letters at the given frame interval. */
export const letters = (text: string, frames: number): Observable<string> =>
  from(text).pipe(concatMap((letter, index) => of(letter).pipe(delay(index === 0 ? 0 : frames * FRAME_MS))));

/** A generator function that records each pull in the diagram. */
export const pulled = (text: string, seen: (symbol: string) => void): (() => Generator<string>) =>
  function* () {
    for (const letter of text) {
      seen(letter);
      yield letter;
    }
    seen('|');
  };

/**
 * A solver that takes the given number of frames per task and returns the letter in upper case. With `false`, the
 * first attempt throws.
 */
export type Script = Readonly<Record<string, number>>;

/** Records the events of a pool of inline workers frame by frame, using fake timers. */
export class MarbleRecorder {
  private readonly rows: Row[] = [];
  private readonly begin = Date.now();

  get frame(): number {
    return Math.round((Date.now() - this.begin) / FRAME_MS);
  }

  /** Adds a row of marbles, and returns a function that appends to it. */
  marbles(label: string): (symbol: string) => void {
    return this.row(label, 'marbles');
  }

  /** Adds a row of bars, and returns a function that starts a bar with a letter or ends it with `.`. */
  bars(label: string): (symbol: string) => void {
    return this.row(label, 'bars');
  }

  /** Adds a row per worker, and returns an inline worker that records its tasks there. */
  workers(
    size: number,
    script: Script,
    fails: (task: string, attempt: number) => boolean = () => false,
    options: InlineWorkerOptions = {},
  ) {
    const rows = Array.from({ length: size }, (_, worker) => this.row(`worker ${worker + 1}`, 'bars'));
    return inlineWorker(
      (task: string, { workerId, attempt, signal }) => {
        const row = rows[(workerId - 1) % size];
        row?.(task);
        return new Promise<string>((resolve, reject) => {
          setTimeout(
            () => {
              const bad = fails(task, attempt);
              row?.(bad ? '!' : '.');
              if (bad) reject(new Error(`no ${task}`));
              else resolve(task.toUpperCase());
            },
            (script[task] ?? 1) * FRAME_MS,
          );
          signal.addEventListener('abort', () => {
            row?.('!');
            reject(signal.reason);
          });
        });
      },
      {},
      options,
    );
  }

  /** Records a stream in a row without changing it. */
  show<V>(label: string, stream$: Observable<V>): Observable<V> {
    const seen = this.marbles(label);
    return stream$.pipe(
      tap({ next: (value) => seen(String(value)), complete: () => seen('|'), error: () => seen('#') }),
    );
  }

  /** Advances by the given number of frames, and returns the diagram as text. */
  async develop(title: string, frames: number): Promise<string> {
    for (let frame = 0; frame < frames; frame++) await vi.advanceTimersByTimeAsync(FRAME_MS);
    return marbleText(title, this.rows);
  }

  private row(label: string, kind: Row['kind']): (symbol: string) => void {
    const seen: (readonly [number, string])[] = [];
    this.rows.push({ label, kind, seen });
    return (symbol) => void seen.push([this.frame, symbol]);
  }
}
