import { exposeSolver } from 'rearguard/worker';
import { cleanOrder } from './clean-orders.ts';

export default exposeSolver(cleanOrder);
