// node pause.mjs NAME MINUTES: pauses a queue for all its workers. 0 minutes resumes it.
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';

const [name, minutes] = process.argv.slice(2);
const { NATS_URL = '127.0.0.1', NATS_PASSWORD } = process.env;
const nc = await connect({ servers: NATS_URL.split(','), user: 'admin', pass: NATS_PASSWORD });

const { consumers } = await jetstreamManager(nc);
const stream = `RG_${name}_TASKS`;
const until = new Date(Date.now() + Number(minutes) * 60_000);
const { paused } = await (minutes === '0'
  ? consumers.resume(stream, 'workers')
  : consumers.pause(stream, 'workers', until));
console.log(paused ? 'paused' : 'running');
await nc.close();
