import { vi } from 'vitest';

const TIMEOUT_MS = 3_600_000;
const STEP_MS = 200;

export const pass = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);

/** Ends early if it is aborted. */
export const sleep = (ms: number | undefined, signal?: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    const wake = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', wake);
      resolve();
    };
    const timer = ms === undefined ? undefined : setTimeout(wake, ms);
    signal?.addEventListener('abort', wake);
    if (signal?.aborted) wake();
  });

async function passUntil(what: string, test: () => unknown): Promise<void> {
  for (let ms = 0; !test(); ms += STEP_MS) {
    if (ms > TIMEOUT_MS) throw new Error(`waited in vain until ${what}`);
    await pass(STEP_MS);
  }
}

export async function settle<V>(what: string, promises: Promise<V>[]): Promise<PromiseSettledResult<V>[]> {
  let isSettled = false;
  const outcomes = Promise.allSettled(promises).finally(() => {
    isSettled = true;
  });
  await passUntil(what, () => isSettled);
  return outcomes;
}

/** Lets virtual time pass until all work has ended, and returns its values or errors. */
export async function settled(...work: Promise<unknown>[]): Promise<unknown[]> {
  let ends: unknown[] | undefined;
  void Promise.all(work.map((each) => each.catch((error) => error))).then((all) => {
    ends = all;
  });
  for (let waited = 0; !ends; waited += 50) {
    if (waited > 300_000) throw new Error('the work does not end');
    await pass(50);
  }
  return ends;
}
