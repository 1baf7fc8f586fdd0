import { exposeSolver, transfer } from 'rearguard/worker';
import { solve } from './solve.mjs';

exposeSolver((task) => solve(task, transfer));
