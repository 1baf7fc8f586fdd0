// Streams of tasks on a started pool. Each measurement runs in a new process.
import { compare } from '../support/compare.mjs';
import { JOBS } from './jobs.mjs';

export const jobs = (args) => compare(new URL('./child.mjs', import.meta.url), JOBS, args);
