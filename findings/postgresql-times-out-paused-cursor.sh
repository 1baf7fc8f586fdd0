#!/usr/bin/env bash
# `statement_timeout` keeps running while a cursor of pg-cursor is paused, although the server has nothing to do.
#
# pg 8.23.1, pg-cursor 2.22.1, PostgreSQL 15. With `DECLARE`, each `FETCH` has a timeout of its own.
set -euo pipefail
dir=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts pg@8.23.1 pg-cursor@2.22.1
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import Cursor from 'pg-cursor';
const ROWS = 'SELECT generate_series(1, 1000)';
async function readSlowly(name, open) {
  const client = new pg.Client({ connectionString: process.argv[2], statement_timeout: 500 });
  await client.connect();
  const read = await open(client);
  let [count, end] = [0, 'no error'];
  try {
    for (let rows = await read(); rows.length > 0; rows = await read()) count += await sleep(200, rows.length);
  } catch ({ message }) {
    end = message;
  }
  await client.end();
  console.log(`${name}: ${count} of 1000 rows, ${end}`);
  return end;
}
const paused = await readSlowly('pg-cursor 2.22.1', (client) => {
  const cursor = client.query(new Cursor(ROWS));
  return () => cursor.read(100);
});
const declared = await readSlowly('DECLARE', async (client) => {
  await client.query(`BEGIN; DECLARE numbers CURSOR FOR ${ROWS}`);
  return async () => (await client.query('FETCH 100 FROM numbers')).rows;
});
assert.deepEqual([paused, declared], ['canceling statement due to statement timeout', 'no error']);
JS
free_port() { node -e "const s = net.createServer().listen(0, () => { console.log(String(s.address().port)); s.close(); })"; }
port=$(free_port)
bin=$(printf '%s\n' /usr/lib/postgresql/*/bin | tail -n 1)
mkdir data
# PostgreSQL refuses to run as root.
as=()
if [ "$(id -u)" = 0 ]; then chmod 755 . && chown 65534 data && as=(setpriv --reuid=65534 --regid=65534 --clear-groups); fi
"${as[@]}" "$bin/initdb" -D data --no-sync --auth=trust --username=postgres >/dev/null
"${as[@]}" "$bin/postgres" -D data -p "$port" -k '' -h 127.0.0.1 2>log &
until grep -qs 'ready to accept' log; do kill -0 $!; sleep 0.1; done
"$bin/postgres" --version
node try.mjs "postgres://postgres@127.0.0.1:$port"
