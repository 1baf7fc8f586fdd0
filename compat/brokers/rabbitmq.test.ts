import { rabbitMq } from './brokers.js';
import { testGuarantees } from './guarantees.js';

testGuarantees(rabbitMq);
