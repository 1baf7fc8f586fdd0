import { natsPool } from 'rearguard/nats';
import { inlineNats } from 'rearguard/testing';

// This server has no room.
const connection = inlineNats({ storageBytes: 0 });

natsPool({ connection, name: 'squares', scheduler: [1, 2, 3], storageTimeout: 100 }).subscribe({
  error: (error) => console.log(error.name),
});
