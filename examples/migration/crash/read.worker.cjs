const { createReadStream } = require('node:fs');

// The stream has no error listener, so a missing file crashes the worker.
exports.read = (file) => new Promise((resolve) => createReadStream(file).once('data', resolve));
