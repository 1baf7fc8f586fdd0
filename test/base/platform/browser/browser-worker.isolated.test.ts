import { beforeEach, expect, it, vi } from 'vitest';
import type { WorkerChannel } from '../../../../src/base/platform/types.js';
import type { ExposedModule } from '../../../../src/base/threads-js/transport.js';
import { waitUntil } from '../../../support/wait-for.js';

/** The global object of a Web Worker. */
class FakeSelf extends EventTarget {
  readonly location = { href: 'http://localhost/worker.js' };
  readonly log: unknown[] = [];
  close = (): void => void this.log.push('closed');
  postMessage(data: unknown): void {
    this.log.push(data);
  }
}

let scope: FakeSelf;
let exposed: ExposedModule;
let wire: WorkerChannel;

vi.mock('threads/worker', () => ({
  expose(module: ExposedModule) {
    exposed = module;
  },
  Transfer: undefined,
}));

function connect(): void {
  exposed.rearguardFrames().subscribe(({ rearguardFrame }) => scope.log.push(rearguardFrame));
  exposed.rearguardSend({ rearguardFrame: { type: 'schedule' } });
  scope.log.length = 0;
}

beforeEach(async () => {
  scope = new FakeSelf();
  vi.stubGlobal('self', scope);
  vi.resetModules();
  const worker = await import('../../../../src/base/platform/browser/worker.js');
  worker.expose({
    connect: () => undefined,
    schedule(given) {
      wire = given;
    },
  });
  scope.log.length = 0;
  return () => vi.unstubAllGlobals();
});

it('closes after the remaining messages of the running task, and notifies the pool', async () => {
  connect();
  wire.beforeClose?.(() => {
    wire.post('ready answers');
    return () => {
      wire.post('last answer');
      return [7];
    };
  });
  scope.close();
  wire.post('answer of the task that closes');
  await waitUntil(() => scope.log.includes('closed'));
  const notice = { rearguard: { type: 'closed', running: [7] } };
  expect(scope.log).toEqual(['ready answers', 'answer of the task that closes', 'last answer', notice, 'closed']);
});

it('closes after an uncaught error', () => {
  connect();
  scope.dispatchEvent(Object.assign(new Event('error'), { error: new RangeError('no') }));
  expect(scope.log).toEqual([{ rearguard: expect.objectContaining({ type: 'died' }) }, 'closed']);
});

it('reports that it is closing even before it has started', async () => {
  scope.close();
  await waitUntil(() => scope.log.includes('closed'));
  expect(scope.log).toEqual([{ rearguard: { type: 'closed', running: undefined } }, 'closed']);
});
