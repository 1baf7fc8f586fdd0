import { expect, test } from 'vitest';
import { AffinityHistory } from '../../../src/addons/keys/affinity-history.js';

test('remembers the 1,024 keys that a worker has used last', () => {
  const history = new AffinityHistory();
  for (const key of [...Array(1024).keys(), 0, 1024]) history.record(1, key);
  expect([0, 1, 2, 1024].map((key) => history.ownerOf(key))).toEqual([1, undefined, 1, 1]);
});

test('forgets with a worker only the keys that no other has had since', () => {
  const history = new AffinityHistory();
  history.record(1, 'a');
  history.record(1, 'b');
  history.record(2, 'a');
  history.forget(1);
  expect([history.ownerOf('a'), history.ownerOf('b')]).toEqual([2, undefined]);
});
