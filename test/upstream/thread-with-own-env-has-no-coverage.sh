#!/usr/bin/env bash
# Node adds NODE_V8_COVERAGE to the `env` option of a child process, but not to that of a worker thread.
#
# So under c8, the code of a thread with an `env` of its own counts as never run, while the same code in a process is covered.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
for name in thread own-thread own-process; do echo '1 + 1;' > "$name.cjs"; done
cat > try.cjs <<'JS'
const { fork } = require('node:child_process');
const { Worker } = require('node:worker_threads');
new Worker('./thread.cjs');
new Worker('./own-thread.cjs', { env: {} });
fork('./own-process.cjs', { env: {} });
JS
NODE_V8_COVERAGE="$dir/coverage" node try.cjs
covered=$(grep -rhoE '[a-z-]*(thread|process)\.cjs' coverage | sort -u | xargs)
echo "$(node --version) covers $covered"
[ "$covered" = 'own-process.cjs thread.cjs' ]
