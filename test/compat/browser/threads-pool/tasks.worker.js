import { expose } from 'threads/worker';

expose({
  add: (a, b) => a + b,
  uncaught: () =>
    new Promise(() =>
      setTimeout(() => {
        throw new Error('nobody asked');
      }),
    ),
});
