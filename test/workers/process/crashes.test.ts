import { describeOnProcesses } from '../../support/isolation.js';

describeOnProcesses(
  'workers/crashes/exit',
  'workers/crashes/uncaught-errors',
  'dispatch/retry-after.integration',
  'workers/corrupt-worker',
);
