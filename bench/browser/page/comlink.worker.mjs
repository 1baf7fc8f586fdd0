import { expose, transfer } from 'comlink';
import { solve } from './solve.mjs';

expose((task) => solve(task, transfer));
