import { ThreadWorker } from 'poolifier';
import { solve } from '../solvers.mjs';

export default new ThreadWorker(solve);
