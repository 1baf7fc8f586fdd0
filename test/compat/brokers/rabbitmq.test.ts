import { rabbitMq } from './brokers.js';
import { keepsThePromises } from './guarantees.js';

keepsThePromises(rabbitMq);
