import { natsPool } from 'rearguard/nats';
import { inlineNats } from 'rearguard/testing';
import { takeUntil, timer } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';

new TestScheduler(() => true).run(() => {
  const options = { connection: inlineNats(), name: 'squares', scheduler: [1, 2, 3] };
  // The first controller leads, and leaves the run after a second. The second one waits.
  natsPool(options)
    .pipe(takeUntil(timer(1_000)))
    .subscribe();
  natsPool(options).subscribe({ error: (error) => console.log(error.name) });
});
