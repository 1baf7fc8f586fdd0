import { exposeSolver } from 'rearguard/worker';

self.addEventListener('unhandledrejection', (event) => event.reason.message === 'optional' && event.preventDefault());

const loaded = new Promise((resolve) => Promise.reject(new Error('no codec')).then(resolve));
if (self.name === 'before') await new Promise((resolve) => self.addEventListener('unhandledrejection', resolve));

exposeSolver(() => {
  void Promise.reject(new Error('optional'));
  return loaded;
});
