import { exposeSolvers } from '../../dist/node/worker.js';
import { SOLVERS } from './solvers.mjs';

export default exposeSolvers(SOLVERS);
