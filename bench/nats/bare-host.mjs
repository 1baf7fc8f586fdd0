// A host with only the NATS client. It answers with the bytes that it gets, on its event loop.
import { jetstream } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';

const { url, ahead, timeout } = JSON.parse(process.argv[2]);
const nc = await connect({ servers: url });
const js = jetstream(nc, { timeout });

nc.subscribe('request', { callback: (_error, message) => void message.respond(message.data) });
const tasks = await js.consumers.get('tasks', 'reader');
await tasks.consume({
  max_messages: ahead,
  callback: (task) => void js.publish('results', task.data).then(() => task.ack()),
});
await nc.flush();
process.send('ready');
