import pino from 'pino';

const logger = pino(pino.destination({ sync: true }));
// Long lines leave an asynchronous destination with a backlog when the worker stops.
const MESSAGE = 'x'.repeat(2_000);

export default function log(count) {
  for (let index = 0; index < count; index++) logger.info({ index }, MESSAGE);
}
