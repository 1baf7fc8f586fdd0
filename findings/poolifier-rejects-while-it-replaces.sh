#!/usr/bin/env bash
# While poolifier replaces the only worker of a pool, execute() rejects, even with the task queue turned on. A call that comes while the first worker starts is answered.
#
# poolifier 5.3.2. The first workers count as ready at once, but a replacement only when it has reported in. The pool chooses a worker before it queues a task.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts poolifier@5.3.2
cat > worker.mjs <<'JS'
import { ThreadWorker } from 'poolifier';
export default new ThreadWorker((text) => text.toUpperCase());
JS
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { setTimeout as wait } from 'node:timers/promises';
import { FixedThreadPool } from 'poolifier';
for (const enableTasksQueue of [false, true]) {
  const pool = new FixedThreadPool(1, './worker.mjs', { enableTasksQueue });
  const call = () => pool.execute('done').catch((error) => error.message);
  const atStart = await call();
  await pool.workerNodes[0].worker.terminate();
  const whileReplaced = await call();
  while (!pool.info.ready) await wait(10);
  const afterwards = await call();
  console.log('poolifier', pool.info.version, 'node', process.version, { enableTasksQueue, atStart, whileReplaced, afterwards });
  assert.deepEqual([atStart, afterwards], ['DONE', 'DONE']);
  assert.match(whileReplaced, /^Worker node key chosen by LEAST_USED is null or undefined/);
}
process.exit();
JS
node try.mjs
