#!/usr/bin/env bash
# If pg's `query_timeout` expires while a row stream is paused, the stream ends early and without an error.
#
# pg 8.23.1, pg-query-stream 4.17, PostgreSQL 15. The reader cannot tell the truncated result from a complete one.
set -euo pipefail
dir=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts pg@8.23.1 pg-query-stream@4.17.1
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import QueryStream from 'pg-query-stream';
async function readWithPause(query_timeout) {
  const client = new pg.Client({ connectionString: process.argv[2], query_timeout });
  await client.connect();
  let count = 0;
  for await (const _ of client.query(new QueryStream('SELECT generate_series(1, 1000)'))) {
    if (++count === 1) await sleep(1_500);
  }
  await client.end();
  console.log(`pg 8.23.1, query_timeout ${query_timeout}: ${count} of 1000 rows, no error`);
  return count;
}
assert.equal(await readWithPause(undefined), 1000);
assert.ok((await readWithPause(500)) < 1000);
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
