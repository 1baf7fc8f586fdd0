// Lets a library fail in a worker, and prints what a handler reads from its error and what loggers write.
//   node report.mjs LIBRARY ISOLATION PATH…
import { once } from 'node:events';
import { createServer } from 'node:http';
import { inspect } from 'node:util';
import pino from 'pino';
import { createPool } from '../../../dist/node/index.js';

const [library, isolation, ...paths] = process.argv.slice(2);

const body = JSON.stringify({ errors: [{ field: 'email', at: { line: [1, { column: 2 }] } }] });
const headers = { 'content-type': 'application/json', 'retry-after': '7', connection: 'close' };
const server = createServer((_, response) => response.writeHead(503, headers).end(body));
await once(server.listen(0, '127.0.0.1'), 'listening');

const pool = createPool(new URL('./libraries.worker.mjs', import.meta.url), { size: 1, isolation });
const task = { library, url: `http://127.0.0.1:${server.address().port}/`, password: 'made-up-password' };
const retry = { count: 1, shouldRetry: (error) => (error.status ?? error.response?.statusCode) === 503 };
const error = await pool.run(task, { retry }).catch((error) => error);
await pool.close();
server.close();

let log = inspect(error, { depth: null });
const logger = pino({}, { write: (line) => (log += line) });
logger.error(error);
logger.error(error.cause);
const read = (path) => path.split('.').reduce((value, key) => value?.[key], error.cause);
const values = Object.fromEntries(paths.map((path) => [path, read(path)]));
console.log(JSON.stringify({ attempts: error.attempts, values, log }));
