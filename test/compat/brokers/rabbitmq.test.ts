import { rabbitMq } from './brokers.js';
import { keepsThePromises } from './promises.js';

keepsThePromises(rabbitMq);
