import { once } from 'node:events';
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';

/** Starts a proxy for a server, which carries `bytesPerSecond` in each direction, and nothing after `freeze`. */
export async function startLink(port: number, bytesPerSecond = Infinity) {
  const sockets: Socket[] = [];
  let isFrozen = false;
  async function carry(from: Socket, to: Socket): Promise<void> {
    let dueAt = 0;
    for await (const data of from as AsyncIterable<Buffer>) {
      if (isFrozen) await new Promise(() => undefined);
      to.write(data);
      dueAt = Math.max(dueAt, performance.now() - 50) + (1000 * data.length) / bytesPerSecond;
      if (dueAt > performance.now()) await pause(dueAt - performance.now());
    }
  }
  const proxy = createServer({ noDelay: true }, (client) => {
    const upstream = createConnection({ port, host: '127.0.0.1', noDelay: true });
    sockets.push(client, upstream);
    const end = (): void => void [client.destroy(), upstream.destroy()];
    for (const carried of [carry(client, upstream), carry(upstream, client)]) carried.then(end, end);
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  return {
    url: `nats://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    freeze() {
      isFrozen = true;
    },
    [Symbol.dispose]() {
      proxy.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
