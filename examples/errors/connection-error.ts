import { ConnectionError, createNatsQueue, ServerVersionError } from 'rearguard/nats';

const queue = createNatsQueue<number>({ connection: 'nats://127.0.0.1:99999', name: 'squares' });
try {
  await queue.add(1);
} catch (error) {
  if (error instanceof ServerVersionError) console.log(`nats-server ${error.version} is too old`);
  else if (error instanceof ConnectionError) console.log('check the connection option');
  else throw error;
} finally {
  await queue.close();
}
