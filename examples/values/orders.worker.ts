import type { ObjectId } from 'bson';
import { exposeSolver } from 'rearguard/worker';
import { serializer } from './orders.serializer.ts';

export default exposeSolver((id: ObjectId) => ({ id, year: id.getTimestamp().getUTCFullYear() }), { serializer });
