import double from './compiled.js';

export default (value) => double.solve(value) + 1;
