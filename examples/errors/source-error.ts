import { workerPool } from 'rearguard';

function* texts() {
  yield 'two words';
  throw new Error('the database is gone');
}

workerPool({ scheduler: texts, worker: new URL('./words.worker.ts', import.meta.url), size: 1 }).subscribe({
  next: (count) => console.log(count),
  error: (error) => console.log(error.name, error.message),
});
