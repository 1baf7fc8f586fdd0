import { beforeEach, expect, it, vi } from 'vitest';
import { waitUntil } from '../../support/wait-for.js';

/** The global object of a Web Worker. */
class FakeSelf extends EventTarget {
  readonly location = { href: 'http://localhost/worker.js' };
  readonly log: unknown[] = [];
  close = (): void => void this.log.push('closed');
  postMessage(data: unknown): void {
    this.log.push({ own: data });
  }
}

let scope: FakeSelf;
let worker: typeof import('../../../src/platform/browser/browser-worker.js');
const port = { postMessage: (data: unknown) => void scope.log.push(data), close: () => undefined };

beforeEach(async () => {
  scope = new FakeSelf();
  vi.stubGlobal('self', scope);
  vi.stubGlobal('navigator', {});
  vi.resetModules();
  worker = await import('../../../src/platform/browser/browser-worker.js');
  worker.expose({ connect: () => undefined, schedule: () => undefined });
  scope.log.length = 0;
  return () => vi.unstubAllGlobals();
});

it('closes after what the running task still sends, and says so over the same port', async () => {
  const wire = worker.listen<never, string>(port, () => undefined);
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

it('closes after an error that nobody has caught', () => {
  worker.listen(port, () => undefined);
  scope.dispatchEvent(Object.assign(new Event('error'), { error: new RangeError('no') }));
  expect(scope.log).toEqual([{ rearguard: expect.objectContaining({ type: 'died' }) }, 'closed']);
});

it('uses its own channel if it has no port yet', async () => {
  scope.close();
  await waitUntil(() => scope.log.includes('closed'));
  expect(scope.log).toEqual([{ own: { rearguard: { type: 'closed', running: undefined } } }, 'closed']);
});
