import { exposeSolver, transfer } from 'rearguard/worker';

export type Task =
  | { do: 'echo'; value: unknown }
  | { do: 'reuse'; n: number }
  | { do: 'tree'; depth: number }
  | { do: 'throw'; message: string }
  | { do: 'throw-outside' | 'reject-outside' | 'close' | 'vanish' | 'loop' | 'wait' | 'give-function' }
  | { do: 'spin-until-aborted' }
  | { do: 'count'; to: number }
  | { do: 'report'; n: number; bytes?: number; spinMs?: number; closes?: boolean }
  | { do: 'fill'; buffer: ArrayBuffer };

/** Notifies the page that a task was started. */
const begun = new BroadcastChannel('begun');

// Lets the page see when this thread has really ended.
void navigator.locks?.request('alive', { mode: 'shared' }, () => never());

const reused = new Int32Array(1);

const never = (): Promise<never> => new Promise(() => undefined);

class Odd extends TypeError {
  override readonly name = 'Odd';
  readonly code = 'ODD';
}

export default exposeSolver<Task, unknown>(
  (task, context) => {
    switch (task.do) {
      case 'echo':
        return task.value;
      case 'reuse':
        return reused.fill(task.n);
      case 'tree':
        if (task.depth > 0) for (let i = 0; i < 2; i++) context.enqueue({ do: 'tree', depth: task.depth - 1 });
        return task.depth;
      case 'throw':
        throw new Odd(task.message);
      case 'throw-outside':
        setTimeout(() => {
          throw new Odd('outside');
        });
        return never();
      case 'reject-outside':
        void Promise.reject(new Odd('rejected'));
        return never();
      case 'close':
        self.close();
        return never();
      case 'vanish':
        self.postMessage('terminate me');
        return never();
      case 'loop':
        // The loop needs a body, because bundlers remove empty loops.
        for (;;) self.name = 'looping';
      case 'wait':
        return new Promise((_, reject) => {
          context.signal.addEventListener('abort', () => reject(context.signal.reason));
        });
      case 'spin-until-aborted':
        while (!context.aborted);
        throw context.signal.reason ?? new Error('aborted');
      case 'give-function':
        return () => undefined;
      case 'count':
        return (function* () {
          for (let i = 1; i <= task.to; i++) yield i;
        })();
      case 'report':
        begun.postMessage(task.n);
        for (const end = performance.now() + (task.spinMs ?? 0); performance.now() < end;);
        if (task.closes) self.close();
        // The promise is already resolved, so the next task begins before the worker reads another message.
        return Promise.resolve(new Uint8Array(task.bytes ?? 1).fill(task.n));
      case 'fill':
        new Uint8Array(task.buffer).fill(7);
        return transfer(task.buffer, [task.buffer]);
    }
  },
  {
    teardown() {
      // The page can listen for this message.
      const home = new BroadcastChannel('teardown');
      home.postMessage('home');
      home.close();
    },
  },
);
