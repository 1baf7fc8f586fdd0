import { exposeSolver } from 'rearguard/worker';

export default exposeSolver((text: string) => text.split(' ').length);
