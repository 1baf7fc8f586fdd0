import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { createPool } from 'rearguard';
import { expect, it, onTestFinished } from 'vitest';

const worker = new URL('../../../examples/workers/exec-file.worker.ts', import.meta.url);

it('cancelling a task kills the program that its worker runs', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const pool = createPool(worker, { size: 1 });
  onTestFinished(() => pool.terminate());

  // The program stays connected for as long as it runs.
  const script = `net.connect(${(server.address() as AddressInfo).port}, '127.0.0.1')`;
  const controller = new AbortController();
  const call = pool.run([process.execPath, '-e', script], { signal: controller.signal });
  const [socket] = (await once(server, 'connection')) as [Socket];
  onTestFinished(() => void socket.destroy());
  const disconnected = once(socket.resume(), 'close');

  controller.abort();
  await expect(call).rejects.toMatchObject({ name: 'AbortError' });
  await disconnected;
});
