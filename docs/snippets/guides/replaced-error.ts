import { natsPool, serveWorkers } from 'rearguard/nats';
import { inlineNats, inlineWorker } from 'rearguard/testing';
import { map, timer } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';

new TestScheduler(() => true).run(() => {
  const where = { connection: inlineNats(), name: 'squares', run: 'main' };
  serveWorkers({ ...where, worker: inlineWorker((n: number) => timer(60_000).pipe(map(() => n * n))), size: 1 });

  const run$ = () => natsPool({ ...where, scheduler: [7] });
  run$().subscribe({ error: (error) => console.log('first:', error.name) });
  run$().subscribe((square) => console.log('second:', square));
  timer(1_000).subscribe(() => where.connection.controller(0).cutOff(5_000));
});
