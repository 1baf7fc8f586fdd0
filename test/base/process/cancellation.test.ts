import { describeOnProcesses } from '../../support/isolation.js';

describeOnProcesses('dispatch/timeouts', 'dispatch/cancellation', 'pool/subscribers');
