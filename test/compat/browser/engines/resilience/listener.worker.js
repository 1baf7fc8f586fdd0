import { exposeSolver } from 'rearguard/worker';

self.addEventListener('message', ({ data }) => JSON.parse(data));

exposeSolver((n) => n * 2);
