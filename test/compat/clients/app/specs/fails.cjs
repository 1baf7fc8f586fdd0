const assert = require('node:assert/strict');

describe('a file that fails', () => {
  it('shows a difference', () => assert.deepEqual({ total: 1 }, { total: 2 }));
  it('goes on', async () => assert.equal(await Promise.resolve(1), 1));
});
