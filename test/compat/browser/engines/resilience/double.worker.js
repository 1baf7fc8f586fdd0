import { exposeSolver } from 'rearguard/worker';

exposeSolver((n) => n * 2);
