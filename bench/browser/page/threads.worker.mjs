import { expose, Transfer } from 'threads/worker';
import { solve } from './solve.mjs';

expose((task) => solve(task, Transfer));
