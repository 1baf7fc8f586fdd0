import { exposeSolver } from 'rearguard/worker';
import { multiply } from './multiply.ts';

export default exposeSolver((value: number) => multiply(value));
