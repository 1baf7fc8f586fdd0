#!/usr/bin/env bash
# Without its startup snapshot, Node 24.16.0 emits uncaughtException twice for one error in a worker thread. conda-forge builds Node that way, and other builds behave so with --no-node-snapshot. Node 26.10.0 emits it once.
#
# Do not count errors by that event, or listen for it with `once`.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat > worker.cjs <<'JS'
let calls = 0;
process.on('uncaughtException', () => calls++);
setImmediate(() => {
  setImmediate(() => console.log(`calls: ${calls}`));
  throw new Error('handled');
});
JS
run() {
  micromamba create --yes --quiet --prefix "$dir/$1" --override-channels --channel conda-forge "nodejs==$1" >/dev/null
  "$dir/$1/bin/node" --eval "new (require('node:worker_threads').Worker)('./worker.cjs')"
}
old=$(run 24.16.0)
new=$(run 26.10.0)
printf 'node 24.16.0: %s\nnode 26.10.0: %s\n' "$old" "$new"
[ "$old" = 'calls: 2' ]
[ "$new" = 'calls: 1' ]
