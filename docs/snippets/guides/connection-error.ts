import { ConnectionError, natsPool, ServerVersionError } from 'rearguard/nats';

natsPool({ connection: 'nats://127.0.0.1:no-port', name: 'squares', scheduler: [1, 2, 3] }).subscribe({
  error(error) {
    if (error instanceof ServerVersionError) console.log(`nats-server ${error.version} is too old`);
    else if (error instanceof ConnectionError) console.log('check the option connection');
  },
});
