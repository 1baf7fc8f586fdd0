import { createPool, drainOnSignals } from 'rearguard';
import { serve } from 'rearguard/nats';

const connection = process.env.NATS_URL ?? 'nats://127.0.0.1:4222';
const pool = createPool(new URL('./count.worker.ts', import.meta.url), { timeout: 60_000 });
drainOnSignals(pool);

await serve(pool, { connection, name: 'words' }).closed;
