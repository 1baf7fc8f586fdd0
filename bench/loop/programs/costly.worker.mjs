import { exposeSolver } from 'rearguard/worker';
import { cleanCostlyOrder } from './costly-solver.mjs';

exposeSolver(cleanCostlyOrder);
