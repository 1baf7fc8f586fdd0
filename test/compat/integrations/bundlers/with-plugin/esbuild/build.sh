node build.js
