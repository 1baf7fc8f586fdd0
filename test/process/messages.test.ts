import { describeOnProcesses } from '../support/isolation.js';

describeOnProcesses('serialization/values', 'dispatch/dispatcher', 'pool/create-pool');
