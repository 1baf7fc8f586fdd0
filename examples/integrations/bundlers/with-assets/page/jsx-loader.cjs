const { transformSync } = require('esbuild');

module.exports = (source) => transformSync(source, { loader: 'jsx', jsxFactory: 'element' }).code;
