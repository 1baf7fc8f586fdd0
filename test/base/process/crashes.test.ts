import { describeOnProcesses } from '../../support/isolation.js';

describeOnProcesses('workers/crashes', 'monitoring/loss-warnings', 'dispatch/retry-delays');
