import { readdirSync, watch } from 'node:fs';
import { drainOnSignals, type WorkerOf, workerPool } from 'rearguard';
import { map, Observable } from 'rxjs';
import type solver from './gzip-file.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./gzip-file.worker.ts', import.meta.url);
const [input = 'in', output = 'out'] = process.argv.slice(2);

const names$ = new Observable<string>((subscriber) => {
  // Start watching before you list the folder, so that no file is missed.
  const watcher = watch(input, (_, name) => name && subscriber.next(name));
  subscriber.add(() => watcher.close());
  watcher.on('error', (error) => subscriber.error(error));
  for (const name of readdirSync(input)) subscriber.next(name);
});

const pool$ = workerPool({
  scheduler: names$.pipe(map((name) => ({ input, output, name }))),
  worker,
  key: ({ name }) => name,
  deadLetters: ({ task, error }) => console.error(`${task.name}: ${error.message}`),
  onInterrupted: () => console.log('Stopped'),
});

drainOnSignals(pool$);
pool$.subscribe((name) => console.log(`Compressed ${name}`));
