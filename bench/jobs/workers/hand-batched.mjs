import { parentPort } from 'node:worker_threads';
import { solve } from '../solvers.mjs';

parentPort.on('message', (tasks) => parentPort.postMessage(tasks.map(solve)));
