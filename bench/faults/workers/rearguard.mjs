import { exposeSolver } from '../../../dist/node/worker.js';
import { solve } from '../behaviours.mjs';

export default exposeSolver(solve);
