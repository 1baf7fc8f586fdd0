set -e

# The page
parcel build page/index.html --target page

# Node, as ES modules and as CommonJS
parcel build node/main.js --target es-module --target common-js
