import { exposeSolvers } from 'rearguard/worker';

export default exposeSolvers({ double: (n: number) => 2 * n, negate: (n: number) => -n });
