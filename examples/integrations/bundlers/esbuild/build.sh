set -e

# The page
esbuild page/main.js page/square.worker.js --bundle --format=esm --outdir=dist/page

# Node, as ES modules
esbuild node/main.js node/square.worker.js --bundle --format=esm --platform=node --outdir=dist/module

# Node, as CommonJS
esbuild node/main.js node/square.worker.js --bundle --format=cjs --platform=node --outdir=dist/commonjs \
  --define:import.meta.url=moduleUrl \
  --banner:js="const moduleUrl = require('node:url').pathToFileURL(__filename).href;"
