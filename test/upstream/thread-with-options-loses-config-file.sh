#!/usr/bin/env bash
# A worker thread of Node that is given `env` or `execArgv` loses the settings of `--config-file`, even its permissions.
#
# That also happens if `execArgv` repeats the flag, because only the start of a process reads the file.
# And a process that starts with the variable NODE_OPTIONS, even an empty one, ignores the file's `nodeOptions`, unless an env file has set that variable.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
unset NODE_OPTIONS
cat > node.config.json <<'JSON'
{ "nodeOptions": { "trace-deprecation": true }, "permission": { "allow-fs-read": "*", "allow-worker": true } }
JSON
echo 'NODE_OPTIONS=--no-warnings' > .env
cat > main.mjs <<'JS'
import { once } from 'node:events';
import { isMainThread, parentPort, Worker } from 'node:worker_threads';

const kept = [process.traceDeprecation && 'options', process.permission && 'permissions'].filter(Boolean).join('+') || 'none';
const start = async (options) => (await once(new Worker(import.meta.filename, options), 'message'))[0];
if (isMainThread) console.log(kept, await start({}), await start({ env: {} }), await start({ execArgv: process.execArgv }));
else parentPort.postMessage(kept);
JS
# Node 26.10 does not have the name --config-file yet.
run() { node --no-warnings --experimental-config-file "$@" main.mjs; }
plain=$(run)
withVariable=$(NODE_OPTIONS='' run)
withEnvFile=$(run --env-file=.env)
echo "$(node --version), in the main thread, a plain thread, one with env, one with execArgv: $plain"
echo "with NODE_OPTIONS: $withVariable"
echo "with NODE_OPTIONS in an env file: $withEnvFile"
[ "$plain" = 'options+permissions options+permissions none none' ]
[ "$withVariable" = 'permissions permissions none none' ]
[ "$withEnvFile" = "$plain" ]
