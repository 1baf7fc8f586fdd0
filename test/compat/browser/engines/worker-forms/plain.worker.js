import { double } from './double.js';

export default (n) => double(n);
