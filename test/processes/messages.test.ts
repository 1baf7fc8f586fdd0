import { describeFaults } from '../support/isolation.js';

describeFaults('uncloneable', 'child-tasks', 'key-limits', 'broadcast');
