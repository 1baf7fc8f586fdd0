// This file is CommonJS because only `require` is lazy, synchronous, and followed by bundlers. See `loadIsolated`.
module.exports = () => require('threads');
