import { exposeSolver } from '../../../dist/types/worker.js';
import { solve } from './solve.ts';

export default exposeSolver(solve);
