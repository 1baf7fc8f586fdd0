import workerpool from 'workerpool';
import { echo, hold } from './calls.worker.mjs';

workerpool.worker({ echo, hold });
