// A file that is not migrated yet requires TypeScript files without their extension.
const { price } = require('./lib/price');
const { currency } = require(`${__dirname}/lib/units`);

Object.defineProperty(exports, '__esModule', { value: true });
exports.default = (count) => `${count * price} ${currency}`;
