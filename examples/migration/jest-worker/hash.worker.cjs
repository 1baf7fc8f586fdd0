const { createHash } = require('node:crypto');
const { readFileSync } = require('node:fs');

let algorithm;

exports.setup = (name) => {
  algorithm = name;
};

exports.hash = (file, encoding) => createHash(algorithm).update(readFileSync(file)).digest(encoding);
