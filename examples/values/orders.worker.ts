import type { ObjectId } from 'bson';
import { exposeSolver } from 'rearguard/worker';
import { serializer } from './orders.serializer.js';

export default exposeSolver((id: ObjectId) => ({ id, year: id.getTimestamp().getUTCFullYear() }), { serializer });
