const { exposeSolver } = require('rearguard/worker');

module.exports = exposeSolver((value) => value * 2);
