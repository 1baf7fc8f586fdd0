import { redis } from './brokers.js';
import { keepsThePromises } from './guarantees.js';

keepsThePromises(redis);
