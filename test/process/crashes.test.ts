import { describeOnProcesses } from '../support/isolation.js';

describeOnProcesses('workers/crashes', 'dispatch/retry-delays');
