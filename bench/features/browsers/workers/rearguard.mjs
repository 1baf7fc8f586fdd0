import { exposeSolver } from '../../../../dist/browser/worker.js';

export default exposeSolver((n) => n + 1);
