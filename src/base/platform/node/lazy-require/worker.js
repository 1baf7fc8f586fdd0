// This file is CommonJS because only `require` is lazy, synchronous, and followed by bundlers. See `loadIsolated`.
// With the extension .cjs, Parcel would resolve this to worker.mjs of threads.js, which it bundles incorrectly.
module.exports = () => require('threads/worker');
