const { exposeSolver } = require('rearguard/worker');

exposeSolver((n) => n * n);
