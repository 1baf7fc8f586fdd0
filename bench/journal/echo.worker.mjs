import { exposeSolver } from '../../dist/node/worker.js';

export default exposeSolver((task) => task);
