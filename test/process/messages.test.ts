import { describeOnProcesses } from '../support/isolation.js';

describeOnProcesses('protocol/values', 'dispatch/dispatcher', 'pool/create-pool');
