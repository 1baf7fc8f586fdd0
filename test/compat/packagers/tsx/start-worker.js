import { register } from 'tsx/esm/api';

register();
await import('./square.worker.ts');
