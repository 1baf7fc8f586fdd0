// Adds a task to a queue, and prints the outcome: `node queue.mjs <server> address|connection`.
import { connect } from '@nats-io/transport-node';
import { createNatsQueue } from 'rearguard/nats';

async function main(servers, form) {
  const own = form === 'connection' ? await connect({ servers }) : undefined;
  const queue = createNatsQueue({ connection: own ?? servers, name: 'squares' });
  try {
    await queue.add(3);
    console.log('added');
  } catch (error) {
    console.log(`${error.code}: ${error.message}`);
  } finally {
    await queue.close();
    await own?.close();
  }
}

main(...process.argv.slice(2));
