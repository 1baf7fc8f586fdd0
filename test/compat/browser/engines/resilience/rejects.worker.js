import { exposeSolver } from 'rearguard/worker';

void Promise.reject(new Error('no codec')).then((codec) => exposeSolver(codec.decode));
