// A proxy that delays all bytes in both directions, as a network does. It reports its port.
import { connect, createServer } from 'node:net';

const { port, delayMs } = JSON.parse(process.argv[2]);

function forward(from, to) {
  from.on('data', (bytes) => setTimeout(() => to.write(bytes), delayMs));
  from.on('close', () => setTimeout(() => to.end(), delayMs));
  from.on('error', () => undefined);
}

const proxy = createServer({ noDelay: true }, (client) => {
  const server = connect({ port, host: '127.0.0.1', noDelay: true });
  forward(client, server);
  forward(server, client);
}).listen(0, '127.0.0.1', () => process.send(proxy.address().port));
