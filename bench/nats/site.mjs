import { startNatsServer } from '../../scripts/nats-server.mjs';
import { startHost } from './host-process.mjs';

/** Starts a NATS server, which is `delayMs` away from each client. `close` also kills the processes that `start` has started. */
export async function openSite(delayMs, config = '') {
  const server = await startNatsServer({ config });
  const processes = [];
  const site = {
    url: server.url,
    async start(file, settings, onMessage) {
      const started = await startHost(new URL(file, import.meta.url), { url: site.url, ...settings }, onMessage);
      processes.push(started);
      return started;
    },
    async close() {
      await Promise.all(processes.map((one) => one.kill()));
      await server.close();
    },
  };
  if (delayMs > 0)
    await site.start('slow-line.mjs', { port: server.port, delayMs }, (port) => {
      site.url = `nats://127.0.0.1:${port}`;
    });
  return site;
}
