// An HTTP server that makes one call for each request, and the process that sends the requests.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';

/**
 * Serves `call(id)` at `/ID` on this machine, and starts the client.
 *
 * @returns `request(count)`, with which each of the `connections` sends that many requests in turn, and `close`
 */
export async function serveCalls(call, connections) {
  const server = createServer(async ({ url }, response) => {
    response.end(JSON.stringify(await call(Number(url.slice(1)))));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = fork(new URL('./http-client.mjs', import.meta.url), [server.address().port, connections]);
  client.on('exit', (code) => {
    if (code !== 0) throw new Error(`The client ended with code ${code}`);
  });
  await once(client, 'message');
  return {
    async request(count) {
      client.send(count);
      await once(client, 'message');
    },
    async close() {
      client.disconnect();
      await Promise.all([once(client, 'exit'), server[Symbol.asyncDispose]()]);
    },
  };
}
