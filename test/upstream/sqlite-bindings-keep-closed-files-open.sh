#!/usr/bin/env bash
# After `close()`, libsql 0.5.29 and @photostructure/sqlite 1.2.1 keep the database file open as long as a prepared statement is alive.
#
# Neither has a method to finalize one. `DETACH` closes an attached file at once, and version 2.6.0 of the second package closes it too. Needs Linux.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts libsql@0.5.29 v1@npm:@photostructure/sqlite@1.2.1 v2@npm:@photostructure/sqlite@2.6.0
cat > try.cjs <<'JS'
const { existsSync, readdirSync, readlinkSync } = require('node:fs');

const statements = [];
function stateAfterClose(name, detaches) {
  const Database = require(name).DatabaseSync ?? require(name);
  const file = `${statements.length}.db`;
  const database = new Database(detaches ? ':memory:' : file);
  database.exec(detaches ? `ATTACH '${file}' AS db; CREATE TABLE db.t (a)` : 'CREATE TABLE t (a)');
  statements.push(database.prepare('INSERT INTO t VALUES (1)'));
  statements.at(-1).run();
  if (detaches) database.exec('DETACH db');
  database.close();
  const links = readdirSync('/proc/self/fd').map((fd) => `/proc/self/fd/${fd}`);
  return links.some((link) => existsSync(link) && readlinkSync(link).endsWith(file)) ? 'open' : 'closed';
}
console.log(`libsql 0.5.29: ${stateAfterClose('libsql')}; 1.2.1: ${stateAfterClose('v1')}, detached: ${stateAfterClose('v1', true)}; 2.6.0: ${stateAfterClose('v2')}`);
JS
seen=$(node try.cjs)
echo "node $(node --version), $seen"
[ "$seen" = 'libsql 0.5.29: open; 1.2.1: open, detached: closed; 2.6.0: closed' ]
