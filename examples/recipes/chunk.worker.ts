import { exposeSolver } from 'rearguard/worker';
import { cleanChunk } from './clean-orders.js';

export default exposeSolver(cleanChunk);
