import { workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';

const worker = inlineWorker((_id: number) => Promise.reject(new Error('the service is down')));
const deadLetters = ({ task }: { task: number }) => console.log(`task ${task} failed`);

workerPool({ scheduler: [1, 2, 3, 4, 5], worker, size: 1, deadLetters, maxFailuresInARow: 3 }).subscribe({
  error: (error) => console.log(error.name),
});
