import { ThreadWorker } from 'poolifier';
import { solve } from '../behaviours.mjs';

export default new ThreadWorker(solve);
