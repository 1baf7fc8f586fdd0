import { exposeSolver } from 'rearguard/worker';
import { range } from 'rxjs';

export default exposeSolver((count) => range(1, count));
