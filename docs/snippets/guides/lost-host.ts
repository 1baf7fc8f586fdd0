import assert from 'node:assert/strict';
import { natsPool, serveWorkers } from 'rearguard/nats';
import { inlineNats, inlineWorker } from 'rearguard/testing';
import { map, timer } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';

new TestScheduler(assert.deepEqual).run(() => {
  // One message in twenty is lost.
  const nats = inlineNats({ lose: 0.05, delay: 2 });
  const where = { connection: nats, name: 'squares', run: 'main' };

  for (const host of ['ada', 'bob']) {
    // Each task takes a minute of virtual time.
    const worker = inlineWorker((n: number, { attempt }) =>
      timer(60_000).pipe(map(() => `${n * n} at attempt ${attempt}`)),
    );
    serveWorkers({ ...where, host, worker, size: 1 });
  }
  timer(30_000).subscribe(() => nats.host('bob').kill());

  natsPool({ ...where, scheduler: [1, 2, 3], ordered: true }).subscribe(console.log);
});
