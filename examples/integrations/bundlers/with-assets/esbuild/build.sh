set -e

cp page/main.jsx page/main.js
node build.js
