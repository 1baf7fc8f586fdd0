import { exposeSolver } from 'rearguard/worker';

export default exposeSolver((name) => `inner ${name}`);
