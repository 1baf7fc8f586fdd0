// Runs pipelines in virtual time with a consumer that is first stalled and then slow, and counts the values that the
// garbage collector cannot free. This also detects values that an operator retains after emitting them.
import { EventEmitter } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { compileFunction, runInNewContext } from 'node:vm';
import { batch, mapAsync, pullFrom } from 'rearguard';
import * as rxjs from 'rxjs';
import { vi } from 'vitest';

const { concat, ignoreElements, interval, map, Subject, take, takeUntil, throwError, timer } = rxjs;

/** Number of values of a source. */
export const VALUES = 300;
/** The number of values that a paced source emits per turn. The consumer takes one per turn. */
const PACE = 2;
const TURNS_PER_COUNT = 100;
const MAX_TURNS = 20 * VALUES;
/** Makes each value look large, so that these short pipes reach the limits that apply across a Subject. */
const CONTENT = new Uint8Array(2 ** 21);
const FAILURE = new Error('the end of failing$');

export interface Measure {
  /** The highest number of live values in any sample. */
  held: number;
  made: number;
  ending: unknown;
}

/** Virtual time in turns of a millisecond. The fake timers of Vitest are too slow for thousands of timers. */
class Clock {
  now = 0;
  readonly counted$ = new Subject<void>();
  /** Resolves at the next turn. */
  turn: Promise<void>;
  private resolveTurn = (): void => undefined;
  private readonly timers = new Set<{ due: number; ms: number; work: () => void }>();

  constructor() {
    this.turn = new Promise((resolve) => (this.resolveTurn = resolve));
    vi.useFakeTimers({ toFake: ['Date', 'performance'] });
    // The schedulers of RxJS use no other timer.
    vi.stubGlobal('setInterval', (work: () => void, ms: number) => {
      const timer = { due: this.now + ms, ms, work };
      this.timers.add(timer);
      return timer;
    });
    vi.stubGlobal('clearInterval', (timer: never) => this.timers.delete(timer));
  }

  advance(): void {
    this.now++;
    vi.advanceTimersByTime(1);
    this.resolveTurn();
    this.turn = new Promise((resolve) => (this.resolveTurn = resolve));
    for (const timer of [...this.timers]) {
      if (timer.due > this.now || !this.timers.has(timer)) continue;
      timer.due += timer.ms;
      timer.work();
    }
  }
}

/** Returns the names that the code of a row may use. Sources are paced, or emit all their values without delay. */
function namesFor(isPaced: boolean, clock: Clock, made: WeakRef<object>[]) {
  const make = () => {
    const value = { id: made.length, content: CONTENT };
    made.push(new WeakRef(value));
    return value;
  };
  function* values() {
    for (let at = 0; at < VALUES; at++) yield make();
  }
  async function* paced(perTurn: number, turns = 1) {
    for (let at = 0; at < VALUES; at++) {
      for (let waited = 0; at % perTurn === 0 && waited < turns; waited++) await clock.turn;
      yield make();
    }
  }
  // A source stays open until the next sample, because operators release their values when it completes.
  const open$ = clock.counted$.pipe(take(1), ignoreElements());
  const a$ = (isPaced ? pullFrom(() => paced(PACE)) : pullFrom(values)).pipe(rxjs.concatWith(open$));
  const slower$ = concat(
    pullFrom(() => paced(1, 4)),
    open$,
  );
  const emitter = new EventEmitter();
  emitter.once('newListener', () =>
    interval(1)
      .pipe(take(VALUES))
      .subscribe(() => emitter.emit('data', make())),
  );
  return {
    a$,
    b$: a$,
    slower$,
    slowerIterator: pullFrom(slower$)[Symbol.asyncIterator](),
    failing$: concat(
      a$,
      throwError(() => FAILURE),
    ),
    tick$: interval(2),
    n: VALUES,
    emitter,
    make,
    values,
    slow: (value: unknown) => timer(5).pipe(map(() => value)),
    nextPage: () => (made.length < VALUES ? clock.turn.then(make) : []),
    newer: (_: unknown, value: unknown) => value,
    isFirst: ({ id }: { id: number }) => id === 0,
    connected: (source$: rxjs.Connectable<unknown>) => {
      source$.connect();
      return source$;
    },
  };
}

function start(code: string, isPaced: boolean, clock: Clock) {
  const made: WeakRef<object>[] = [];
  const names = { ...rxjs, batch, mapAsync, pullFrom, ...namesFor(isPaced, clock, made) };
  const parts = compileFunction(`return [${code}]`, Object.keys(names))(...Object.values(names));
  const pipe$: rxjs.Observable<unknown> = rxjs.isObservable(parts[0]) ? parts[0] : names.a$.pipe(...(parts as []));
  const measure: Measure = { held: 0, made: 0, ending: undefined };
  const awake = rxjs.firstValueFrom(timer(VALUES + 1));
  // An Observable of emitter events never completes.
  const over$ = code.includes('emitter') ? awake : rxjs.NEVER;
  pipe$
    .pipe(
      mapAsync((value) => (clock.now > VALUES ? clock.turn : awake).then(() => value)),
      takeUntil(over$),
    )
    .subscribe({
      complete: () => (measure.ending = 'complete'),
      error: (error) => (measure.ending = error === FAILURE ? 'complete' : error),
    });
  const count = (): void => {
    measure.made = made.length;
    measure.held = Math.max(measure.held, made.filter((value) => value.deref()).length);
  };
  return { measure, count };
}

/** Measures all pipes in one run, so that they share the garbage collections. */
export async function measureAll(codes: readonly string[]): Promise<Map<string, { sudden: Measure; paced: Measure }>> {
  setFlagsFromString('--expose-gc');
  const collect: () => void = runInNewContext('gc');
  const clock = new Clock();
  try {
    const runs = codes.map((code) => ({ code, sudden: start(code, false, clock), paced: start(code, true, clock) }));
    const all = runs.flatMap(({ sudden, paced }) => [sudden, paced]);
    for (let turn = 0; turn <= MAX_TURNS && all.some(({ measure }) => !measure.ending); turn++) {
      await setImmediate();
      if (turn % TURNS_PER_COUNT === 0) {
        collect();
        for (const { count } of all) count();
        clock.counted$.next();
      }
      clock.advance();
    }
    return new Map(runs.map(({ code, sudden, paced }) => [code, { sudden: sudden.measure, paced: paced.measure }]));
  } finally {
    vi.useRealTimers();
    vi.unstubAllGlobals();
  }
}
