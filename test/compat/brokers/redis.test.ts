import { redis } from './brokers.js';
import { keepsThePromises } from './promises.js';

keepsThePromises(redis);
