import { expose } from 'threads/worker';
import increment from './increment.mjs';

expose(increment);
