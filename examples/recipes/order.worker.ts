import { exposeSolver } from 'rearguard/worker';
import { cleanOrder } from './clean-orders.js';

export default exposeSolver(cleanOrder);
