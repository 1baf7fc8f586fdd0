import { exposeSolver } from 'rearguard/worker';

const loaded = new Promise((resolve) => Promise.reject(new Error('no codec')).then(resolve));
// This puts the rejection before the connection to the pool.
await new Promise((resolve) => self.addEventListener('unhandledrejection', resolve));

exposeSolver(() => loaded);
