import { describeFaults } from '../support/isolation.js';

describeFaults('exit', 'uncaught', 'retry-after', 'spoiled');
