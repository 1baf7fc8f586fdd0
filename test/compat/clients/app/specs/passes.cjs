const assert = require('node:assert/strict');

describe('a file that passes', () => {
  it('knows its worker', () => assert.match(process.env.MOCHA_WORKER_ID, /^\d+$/));
  it('may lose its worker', () => globalThis.killOnce?.());
  it('has a test that is not written yet');
});
