import { expose } from 'threads/worker';
import { solve } from '../behaviours.mjs';

expose(solve);
