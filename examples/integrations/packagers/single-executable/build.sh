set -e

node build.js
node --build-sea sea-config.json
