# Node 25.5 or later
node build.js
node --build-sea sea-config.json
