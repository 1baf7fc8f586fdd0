import { redis } from './brokers.js';
import { testGuarantees } from './guarantees.js';

testGuarantees(redis);
