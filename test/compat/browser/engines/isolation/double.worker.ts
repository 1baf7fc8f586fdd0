import { exposeSolver } from 'rearguard/worker';

exposeSolver((n: number) => ({
  doubled: n * 2,
  isolated: crossOriginIsolated,
  sharesMemory: 'SharedArrayBuffer' in globalThis,
}));
