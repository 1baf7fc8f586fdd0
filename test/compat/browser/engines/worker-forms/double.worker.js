import { exposeSolver } from 'rearguard/worker';
import { double } from './double.js';

export default exposeSolver(double);
