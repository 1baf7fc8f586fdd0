import { describeFaults } from '../support/isolation.js';

describeFaults('timeout', 'cancel', 'unsubscribe');
