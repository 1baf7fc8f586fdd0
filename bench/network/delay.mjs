import { once } from 'node:events';
import { createConnection, createServer } from 'node:net';

/**
 * Starts a proxy that delays what the server sends by `roundTripMs`, and returns its port. It lasts as long as this process.
 * Unlike the slow link of the tests, it does not limit the bandwidth.
 */
export async function startDelay(port, roundTripMs) {
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = createConnection({ port, host: '127.0.0.1', noDelay: true });
    forward(client, server, 0);
    forward(server, client, roundTripMs);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return proxy.address().port;
}

function forward(from, to, delayMs) {
  from.on('data', (data) => {
    if (delayMs > 0) setTimeout(() => to.write(data), delayMs);
    else to.write(data);
  });
  // Clients are killed after the measurement, which resets their connections.
  from.on('error', () => undefined).on('close', () => to.destroy());
}
