import { exposeSolver } from 'rearguard/worker';

export default exposeSolver(({ id, text }: { id: number; text: string }) => ({ id, words: text.split(' ').length }));
