import { ObjectId } from 'bson';
import { createPool } from 'rearguard';
import { serializer } from './orders.serializer.ts';

const pool = createPool(new URL('./orders.worker.ts', import.meta.url), { size: 1, serializer });
console.log(await pool.run(new ObjectId('65a1b2c3d4e5f60718293acb')));
await pool.close();
