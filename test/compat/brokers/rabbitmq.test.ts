import { describe } from 'vitest';
import { rabbitMq } from './brokers.js';
import { testGuarantees } from './guarantees.js';

describe.each(['classic', 'quorum'] as const)('a %s queue', (type) => {
  testGuarantees(rabbitMq(type));
});
