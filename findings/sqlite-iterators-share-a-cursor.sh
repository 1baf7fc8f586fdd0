#!/usr/bin/env bash
# In libsql and node-sqlite3-wasm, two iterators over one prepared statement silently take each other's rows.
#
# The second call of `iterate()` rebinds the statement, so the first iterator returns rows of the second query.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts libsql@0.5.29 node-sqlite3-wasm@0.8.62
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import Libsql from 'libsql';
import wasm from 'node-sqlite3-wasm';
const QUERY = `WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 1000)
  SELECT ? AS owner FROM numbers`;
function foreignRows(first, second) {
  const a = first.iterate(['a']);
  a.next();
  second.iterate(['b']).next();
  let count = 0;
  for (let row = a.next(); !row.done; row = a.next()) if (row.value.owner !== 'a') count++;
  return count;
}
for (const [name, Database] of [['libsql 0.5.29', Libsql], ['node-sqlite3-wasm 0.8', wasm.Database]]) {
  const database = new Database(':memory:');
  const prepare = () => database.prepare(QUERY);
  const statement = prepare();
  const [shared, separate] = [foreignRows(statement, statement), foreignRows(prepare(), prepare())];
  console.log(`${name}: ${shared} rows of the other query with one statement, ${separate} with two`);
  assert.ok(shared > 0 && separate === 0);
}
JS
node try.mjs
