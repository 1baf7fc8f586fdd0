import { describeOnProcesses } from '../../support/isolation.js';

describeOnProcesses('base/serialization/uncloneable', 'dispatch/child-tasks', 'pool/broadcast');
