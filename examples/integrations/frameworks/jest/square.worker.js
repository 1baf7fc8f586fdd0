const { exposeSolver } = require('rearguard/worker');

module.exports = exposeSolver((side) => {
  if (side < 0) throw new RangeError('a side cannot be negative');
  return side ** 2;
});
