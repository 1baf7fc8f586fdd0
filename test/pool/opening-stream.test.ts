import { Observable } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { collect, fakeTimeForEach } from '../support/pipes.js';
import { solveOn } from '../support/solve-on.js';
import { open } from '../support/virtual-pool.js';

fakeTimeForEach();

describe('a scheduler that ends its pool while it is being subscribed to', () => {
  const reason = new Error('enough');

  async function run(method: 'close' | 'terminate') {
    const { pool } = await open({ size: 1 });
    const [teardown, stopped] = [vi.fn(), vi.fn()];
    const tasks$ = new Observable<string>((subscriber) => {
      subscriber.next('a');
      void (method === 'close' ? pool.close() : pool.terminate(reason)).then(stopped);
      return teardown;
    });
    const results = collect(solveOn(pool, tasks$, { onInterrupted() {} }));
    await vi.runAllTimersAsync();
    expect(teardown).toHaveBeenCalledOnce();
    expect(stopped).toHaveBeenCalledOnce();
    return results;
  }

  it('has its tasks solved after close()', async () => {
    expect(await run('close')).toMatchObject({ values: ['A'], ending: 'complete' });
  });

  it('has its tasks cancelled after terminate()', async () => {
    expect(await run('terminate')).toMatchObject({ values: [], ending: reason });
  });
});
