import { expose } from 'threads/worker';
import solve from './solver.mjs';

expose(solve);
