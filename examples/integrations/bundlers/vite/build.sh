set -e

# The page
vite build page --outDir ../dist/page

# Node, as ES modules and as CommonJS
vite build --config node.config.js
