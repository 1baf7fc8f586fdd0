// Replaces save.ts in the guide. The test is the database: a result is saved only when the test has answered.
import { connect } from 'node:net';
import { createInterface } from 'node:readline';

const socket = connect(process.env.STORE as string).unref();
const waiting = new Map<number, () => void>();
let requests = 0;

createInterface({ input: socket }).on('line', (request) => {
  waiting.get(Number(request))?.();
  waiting.delete(Number(request));
  if (waiting.size === 0) socket.unref();
});

export const save = ({ id, words }: { id: number; words: number }): Promise<void> =>
  new Promise((resolve) => {
    waiting.set(++requests, resolve);
    // One packet for all saves of this turn is cheaper.
    socket.ref().cork();
    process.nextTick(() => socket.uncork());
    socket.write(`${requests} ${id} ${words}\n`);
  });
