set -e

# The page
vite build page --config vite.config.js --outDir ../dist/page

# Node
vite build --ssr node/main.js --outDir dist/module
