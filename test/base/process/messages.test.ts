import { describeOnProcesses } from '../../support/isolation.js';

describeOnProcesses('base/serialization/values', 'dispatch/dispatcher', 'pool/create-pool');
