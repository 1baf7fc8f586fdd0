import { exposeSolver } from 'rearguard/worker';
import { type Divide, loadDivider } from './divider.ts';

let divide: Divide;

export default exposeSolver((by: number) => divide(100, by), {
  async setup() {
    divide = await loadDivider();
  },
});
