// The client of `http.mjs`: `http-client.mjs <port> <connections>`. It shares the cores with the server, so it writes
// its requests to plain sockets, which costs far less than an HTTP library.
import { once } from 'node:events';
import { connect } from 'node:net';

const [port, connections] = process.argv.slice(2).map(Number);
const sockets = Array.from({ length: connections }, () => connect(port, '127.0.0.1').setEncoding('latin1'));
await Promise.all(sockets.map((socket) => once(socket, 'connect')));

async function requestInTurn(socket, count) {
  for (let id = 0; id < count; id++) {
    socket.write(`GET /${id} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
    let response = '';
    while (!response.endsWith('}')) response += await once(socket, 'data');
    if (!response.includes(`{"id":${id + 1},`)) throw new Error(`Expected ${id + 1}, got ${response}`);
  }
}

process.on('message', async (count) => {
  await Promise.all(sockets.map((socket) => requestInTurn(socket, count)));
  process.send('done');
});
process.on('disconnect', () => process.exit());
process.send('ready');
