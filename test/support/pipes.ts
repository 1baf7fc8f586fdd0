import type { Observable } from 'rxjs';

/** A source of integers from 0 that counts its pulls and releases. */
export const counted = (count: number) => ({
  pulled: 0,
  released: 0,
  *[Symbol.iterator]() {
    try {
      while (this.pulled < count) yield this.pulled++;
    } finally {
      this.released++;
    }
  },
});

/** A function that returns its argument, but not before `release`. */
export function stuck<V>(): { pass(value: V): Promise<V>; release(): void } {
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  return { pass: (value) => released.then(() => value), release };
}

/** Subscribes, and records the values and the end: `complete`, or the error. */
export function collect<V>(values$: Observable<V>): { values: V[]; ending: unknown } {
  const run = { values: [] as V[], ending: undefined as unknown };
  const end = (ending: unknown): void => {
    run.ending = ending;
  };
  values$.subscribe({ next: (value) => run.values.push(value), error: end, complete: () => end('complete') });
  return run;
}

/** Options that turn an interruption by a graceful shutdown into the error of the stream. */
export const FAIL_IF_INTERRUPTED = {
  onInterrupted(reason: unknown): never {
    throw reason;
  },
};
