import { natsPool } from 'rearguard/nats';
import { inlineNats } from 'rearguard/testing';
import { TestScheduler } from 'rxjs/testing';

new TestScheduler(() => true).run(({ cold }) => {
  const nats = inlineNats();
  natsPool({ connection: nats, name: 'squares', scheduler: [1, 2, 3] }).subscribe({
    error: (error) => console.log(error.name),
  });
  cold('1s x').subscribe(() => nats.deleteStreams());
});
