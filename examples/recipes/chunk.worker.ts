import { exposeSolver } from 'rearguard/worker';
import { cleanChunk } from './clean-orders.ts';

export default exposeSolver(cleanChunk);
