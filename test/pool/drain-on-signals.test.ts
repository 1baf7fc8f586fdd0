import { inlineWorker } from 'rearguard/testing';
import { asyncScheduler, BehaviorSubject, NEVER, type Observable, take, VirtualTimeScheduler } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { OptionError } from '../../src/errors.js';
import { mapAsync } from '../../src/index.js';
import type { Signals } from '../../src/platform/types.js';
import { createPool } from '../../src/pool/create-pool.js';
import { drainableOf, drainOnSignals } from '../../src/pool/drain-on-signals.js';
import { drainOn } from '../../src/pool/signal-handler.js';
import { workerPool } from '../../src/pool/worker-pool.js';
import { inVirtualTime, wait } from '../support/fake-time.js';

const NUMBERS: Record<string, number> = { SIGINT: 2, SIGTERM: 15, SIGHUP: 1 };

/** Creates a fake process and a fake pool in virtual time. */
function scene({ isOn = true, signals = ['SIGTERM', 'SIGINT'] } = {}) {
  const clock = new VirtualTimeScheduler();
  const isActive$ = new BehaviorSubject(isOn);
  const log: string[] = [];
  const registered: [string, () => void][] = [];
  const process: Signals = {
    number: (signal) => NUMBERS[signal],
    listen(signal, listener) {
      const entry: [string, () => void] = [signal, listener];
      registered.push(entry);
      return () => void registered.splice(registered.indexOf(entry), 1);
    },
    exitCode: (code) => log.push(`exit code ${code}`),
  };
  const uninstall = drainOn(
    {
      isActive$,
      drain: () => log.push('drain'),
      terminate: (reason) => log.push(`terminate: ${String(reason)}`),
    },
    { timeout: 1_000, signals },
    process,
    clock,
  );
  return {
    isActive$,
    log,
    clock,
    uninstall,
    listening: () => registered.map(([signal]) => signal),
    send(signal: string): void {
      for (const [name, listener] of [...registered]) if (name === signal) listener();
    },
    pass(ms: number): void {
      const until = clock.frame + ms;
      clock.maxFrames = until;
      clock.flush();
      clock.frame = until;
    },
  };
}

describe('drainOnSignals', () => {
  it('drains on the first signal and sets the conventional exit code', () => {
    for (const [signal, code] of [
      ['SIGTERM', 143],
      ['SIGINT', 130],
    ] as const) {
      const { send, log } = scene();
      send(signal);
      expect(log).toEqual([`exit code ${code}`, 'drain']);
    }
  });

  it('terminates on a second signal, whichever it is, and names both', () => {
    const { send, log } = scene();
    send('SIGTERM');
    send('SIGINT');
    expect(log.slice(1)).toEqual([
      'drain',
      'terminate: AbortError: SIGINT was received while the pool was draining because of SIGTERM',
    ]);
  });

  it('ignores a repeated signal within 100 ms, because npm forwards terminal signals', () => {
    const { send, log, pass } = scene();
    send('SIGINT');
    pass(99);
    send('SIGINT');
    expect(log.slice(1)).toEqual(['drain']);
    pass(1);
    send('SIGINT');
    expect(log.slice(2)).toEqual([
      'terminate: AbortError: SIGINT was received while the pool was draining because of SIGINT',
    ]);
  });

  it('terminates at the timeout, not before', () => {
    const { send, log, pass } = scene();
    pass(5_000);
    send('SIGTERM');
    pass(999);
    expect(log).toEqual(['exit code 143', 'drain']);
    pass(1);
    expect(log.slice(2)).toEqual(['terminate: AbortError: the pool was not drained within 1000 ms of SIGTERM']);
  });

  it('adds one listener per signal while the pool is active', () => {
    const { isActive$, listening } = scene({ isOn: false, signals: ['SIGHUP', 'SIGHUP', 'SIGINT'] });
    expect(listening()).toEqual([]);
    isActive$.next(true);
    expect(listening()).toEqual(['SIGHUP', 'SIGINT']);
    isActive$.next(false);
    expect(listening()).toEqual([]);
  });

  it('leaves no handler and no timer when the pool has stopped', () => {
    const { isActive$, listening, send, pass, log } = scene();
    send('SIGTERM');
    isActive$.next(false);
    pass(10_000);
    expect(listening()).toEqual([]);
    expect(log).toEqual(['exit code 143', 'drain']);
  });

  it('is reset for a new run', () => {
    const { isActive$, send, pass, log } = scene();
    send('SIGTERM');
    isActive$.next(false);
    isActive$.next(true);
    pass(10_000);
    send('SIGINT');
    expect(log).toEqual(['exit code 143', 'drain', 'exit code 130', 'drain']);
  });

  it('removes its handlers and its timer on request', () => {
    const { isActive$, listening, send, pass, log, uninstall } = scene();
    send('SIGTERM');
    uninstall();
    isActive$.next(true);
    pass(10_000);
    expect(listening()).toEqual([]);
    expect(log).toEqual(['exit code 143', 'drain']);
  });
});

const solver = inlineWorker((n: number) => n * 2);
const listeners = (): number => process.listenerCount('SIGTERM') + process.listenerCount('SIGINT');

it('listens until the pool has stopped, even if it stops without a signal', async () => {
  const before = listeners();
  const pool = createPool(solver, { size: 1 });
  drainOnSignals(pool);
  expect(listeners()).toBe(before + 2);
  await pool.close();
  expect(listeners()).toBe(before);
  drainOnSignals(pool);
  expect(listeners()).toBe(before);
});

it('listens for a workerPool during each of its runs', async () => {
  const before = listeners();
  const pool$ = workerPool({ scheduler: [1, 2, 3], worker: solver, size: 1 });
  const uninstall = drainOnSignals(pool$);
  for (let run = 0; run < 2; run++) {
    const seen: number[] = [];
    await new Promise<void>((resolve, reject) => {
      expect(listeners()).toBe(before);
      pool$.subscribe({
        next: () => seen.push(listeners() - before),
        error: reject,
        complete: () => {
          seen.push(listeners() - before);
          resolve();
        },
      });
      expect(listeners()).toBe(before + 2);
    });
    expect(seen).toEqual([2, 2, 2, 0]);
  }
  uninstall();
});

it('keeps listening while a workerPool without subscribers shuts down', async () => {
  const before = listeners();
  const pool$ = workerPool({ scheduler: NEVER, worker: solver, size: 1 });
  const uninstall = drainOnSignals(pool$);
  const subscription = pool$.subscribe();
  subscription.unsubscribe();
  expect(listeners()).toBe(before + 2);
  await pool$.terminate();
  expect(listeners()).toBe(before);
  uninstall();
});

it('rejects invalid options and installs nothing', () => {
  const before = listeners();
  const pool$ = workerPool({ scheduler: [1], worker: solver });
  const wrong: [unknown, string][] = [
    [{ timeout: 0 }, 'timeout must be a positive number of milliseconds, up to 2147483647: got 0'],
    [{ signals: 'SIGTERM' }, 'got "SIGTERM"'],
    [{ signals: [] }, 'got []'],
    [{ signals: ['SIGTREM'] }, 'signals must be a list of signals that can be handled, such as ["SIGTERM", "SIGINT"]'],
    [{ signals: ['SIGKILL'] }, 'got ["SIGKILL"]'],
    [{ signals: ['toString'] }, 'got ["toString"]'],
    [{ signal: ['SIGTERM'] }, 'unknown option "signal": did you mean "signals"?'],
  ];
  for (const [options, message] of wrong) {
    expect(() => drainOnSignals(pool$, options as never)).toThrow(OptionError);
    expect(() => drainOnSignals(pool$, options as never)).toThrow(message);
  }
  expect(listeners()).toBe(before);
});

it('rejects anything but a single pool, and suggests one call per pool', () => {
  const pool$ = workerPool({ scheduler: [1], worker: inlineWorker((task: number) => task) });
  for (const wrong of [[pool$, pool$], undefined, null, pool$.pipe(take(1)), {}]) {
    expect(() => drainOnSignals(wrong as never)).toThrow(OptionError);
    expect(() => drainOnSignals(wrong as never)).toThrow('call this once for each pool');
  }
});

describe.each(['mapAsync', 'processResult', 'onOutcome', 'deadLetters'])('the default timeout, with %s', (consumer) => {
  /** Sends a signal while 100 outcomes wait for the consumer. */
  const drain = (saveMs: number) =>
    inVirtualTime(async () => {
      let saved = 0;
      const save = () => wait(saveMs).then(() => saved++);
      const pool$ = workerPool({
        scheduler: Array(100).fill(0),
        worker: inlineWorker(async () => consumer === 'deadLetters' && Promise.reject(new Error('no'))),
        ...(consumer !== 'mapAsync' && { [consumer]: save }),
      });
      const signals: Signals = {
        number: () => 15,
        listen(_, listener) {
          void wait(500).then(listener);
          return () => {};
        },
        exitCode() {},
      };
      // Deferring a failure takes real time.
      const { observe: _, ...drainable } = drainableOf(pool$, 'cancel');
      drainOn(drainable, { timeout: 10_000, signals: ['SIGTERM'] }, signals, asyncScheduler);
      const results$: Observable<unknown> = consumer === 'mapAsync' ? pool$.pipe(mapAsync(save)) : pool$;
      const end = await results$.forEach(() => {}).catch(String);
      return { saved, end };
    });

  it('restarts until all outcomes are saved', async () => {
    expect(await drain(1_000)).toEqual({ saved: 100, end: undefined });
  });

  it('expires if the consumer stalls', async () => {
    expect((await drain(30_000)).end).toContain('not drained within 10000 ms');
  });
});
