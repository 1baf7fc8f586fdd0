import { exposeSolver } from 'rearguard/worker';

export default exposeSolver(({ id, name }: { id: number; name: string }) => `${id} ${name}`);
