set -e

# The page
bun build page/main.js page/square.worker.js --outdir=dist/page

# Node, as ES modules
bun build node/main.js node/square.worker.js --target=node --outdir=dist/module

# Node, as CommonJS
bun build node/main.js node/square.worker.js --target=node --format=cjs --outdir=dist/commonjs \
  --define import.meta.url=moduleUrl \
  --banner "const moduleUrl = require('node:url').pathToFileURL(__filename).href;"
