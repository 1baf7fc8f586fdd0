import { VirtualTimeScheduler } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import type { ThreadEvents } from '../../src/base/platform/types.js';
import { encodeError } from '../../src/base/protocol/errors.js';
import type { SchedulerDownFrame, SchedulerUpFrame } from '../../src/base/protocol/frames.js';
import type { Notice, StartFrame } from '../../src/base/protocol/handshake.js';
import { unpack } from '../../src/base/serialization/pack-values.js';
import type { Packed } from '../../src/base/serialization/value-format.js';
import type { SchedulerThread } from '../../src/workers/link.js';
import { SchedulerLink } from '../../src/workers/thread-link.js';

/** The thread of the current test. It does nothing by itself. */
const fake = vi.hoisted(() => ({ current: undefined as FakeThread | undefined, warnings: [] as string[] }));

class FakeThread {
  readonly posted: SchedulerDownFrame[] = [];
  readonly log: string[] = [];
  readonly clock = new VirtualTimeScheduler();
  data: unknown;
  terminations = 0;
  /** The error that `schedule` throws in the thread. */
  rejection: Error | undefined;
  events: ThreadEvents | undefined;
  receive: (frame: SchedulerUpFrame) => void = () => undefined;

  start(): SchedulerThread {
    fake.current = this;
    return new SchedulerLink(
      {
        source: { kind: 'factory', create: () => undefined },
        data: 'data',
        startTimeout: 300,
        stopTimeout: 100,
        clock: this.clock,
      },
      {
        frame: ({ type }) => this.log.push(type),
        gone: (reason) => this.log.push(`gone: ${reason}`),
      },
    );
  }

  pass(ms: number): void {
    this.clock.maxFrames = this.clock.frame + ms;
    this.clock.schedule(() => undefined, ms);
    this.clock.flush();
  }
}

vi.mock('../../src/workers/threads-js-thread.js', () => ({
  startThreadsJs: (_source: unknown, _options: unknown, events: ThreadEvents) => {
    const current = fake.current as FakeThread;
    const notify = (rearguard: Notice): void => queueMicrotask(() => events.message({ rearguard }));
    current.events = events;
    current.receive = events.message;
    notify({ type: 'exposed' });
    return {
      post(frame: SchedulerDownFrame | Extract<StartFrame, { type: 'schedule' }>) {
        if (frame.type !== 'schedule') return void current.posted.push(frame);
        current.data = frame.data;
        notify(
          current.rejection ? { type: 'start-failed', error: encodeError(current.rejection) } : { type: 'started' },
        );
      },
      keepProcessAlive: () => undefined,
      terminate: async () => void current.terminations++,
    };
  },
}));

vi.mock('node:fs', async (original) => ({ ...(await original()), stat: (_: string, then: () => void) => then() }));

vi.mock('#platform', async () => ({
  ...(await import('../../src/base/platform/node/main.js')),
  ...(await import('../../src/base/platform/node/main.js')),
  debugging: undefined,
  warn: (_code: string, message: string) => fake.warnings.push(message),
  warnOfLowerLimit: () => undefined,
}));

async function connected() {
  const thread = new FakeThread();
  const handle = thread.start();
  // The promises of the handshake take a few turns.
  for (let i = 0; i < 10; i++) await undefined;
  return { thread, handle };
}

describe('the thread of a scheduler', () => {
  it('receives its data, and receives requests through its port', async () => {
    const { thread, handle } = await connected();
    handle.post({ type: 'request', count: 3 });
    expect(unpack(thread.data as Packed)).toBe('data');
    expect(thread.posted).toEqual([{ type: 'request', count: 3 }]);
  });

  it('is terminated if it is not ready within startTimeout', async () => {
    const { thread } = await connected();
    thread.pass(300);
    thread.pass(250);
    expect(thread.terminations).toBe(1);
    thread.events?.exit(1);
    expect(thread.log).toEqual([
      'gone: was not ready within 300 ms (startTimeout): the function given to exposeScheduler has not returned',
    ]);
  });

  it('has no timeout once it is ready', async () => {
    const { thread } = await connected();
    thread.receive({ type: 'ready' });
    thread.pass(10_000);
    expect(thread.terminations).toBe(0);
  });

  it('that is not a scheduler is terminated, with the reason', async () => {
    const thread = new FakeThread();
    thread.rejection = new Error('its file calls exposeSolver');
    thread.start();
    for (let i = 0; i < 10; i++) await undefined;
    thread.pass(250);
    expect(thread.terminations).toBe(1);
    thread.events?.exit(1);
    expect(thread.log).toEqual(['gone: could not be started (Error: its file calls exposeSolver)']);
  });

  it('that has ended gets 500 ms to exit', async () => {
    const { thread } = await connected();
    thread.receive({ type: 'ready' });
    thread.receive({ type: 'ended', error: undefined });
    thread.pass(499);
    expect(thread.terminations).toBe(0);
    thread.pass(1);
    expect(thread.terminations).toBe(1);
    thread.events?.exit(1);
    expect(thread.log).toEqual(['ready', 'ended', 'gone: exited with code 1']);
  });
});

describe('closing the thread of a scheduler', () => {
  it('terminates it at stopTimeout, without a warning, if it is still loading', () => {
    const thread = new FakeThread();
    thread.start().close();
    fake.warnings.length = 0;
    thread.pass(99);
    expect(thread.terminations).toBe(0);
    thread.pass(1);
    expect(fake.warnings).toEqual([]);
    expect(thread.posted).toEqual([]);
    expect(thread.terminations).toBe(1);
  });

  it('asks it to exit once it has loaded, without starting its scheduler', async () => {
    const thread = new FakeThread();
    thread.start().close();
    await undefined;
    expect(thread).toMatchObject({ data: undefined, posted: [{ type: 'exit' }], terminations: 0 });
  });

  it('sends a close, requests an exit after stopTimeout, and terminates it if that is ignored', async () => {
    const { thread, handle } = await connected();
    thread.receive({ type: 'ready' });
    handle.close();
    expect(thread.posted).toEqual([{ type: 'close' }]);
    thread.pass(99);
    expect(thread.posted).toHaveLength(1);
    fake.warnings.length = 0;
    thread.pass(1);
    expect(fake.warnings).toEqual([expect.stringContaining('(data, signal)')]);
    expect(thread.posted.at(-1)).toEqual({ type: 'exit' });
    expect(thread.terminations).toBe(0);
    thread.pass(250);
    expect(thread.terminations).toBe(1);
  });

  it('does not terminate it if it is released in time', async () => {
    const { thread, handle } = await connected();
    handle.close();
    thread.receive({ type: 'ready' });
    thread.receive({ type: 'released', error: undefined });
    thread.events?.exit(0);
    thread.pass(10_000);
    expect(thread.terminations).toBe(0);
    expect(thread.posted).toEqual([{ type: 'close' }]);
    expect(thread.log).toEqual(['ready', 'released', 'gone: exited with code 0']);
  });

  it('leaves no timer when it crashes in the meantime', async () => {
    const { thread, handle } = await connected();
    thread.receive({ type: 'ready' });
    handle.close();
    thread.events?.exit(3);
    thread.pass(10_000);
    expect(thread.posted).toEqual([{ type: 'close' }]);
    expect(thread.terminations).toBe(0);
  });
});
