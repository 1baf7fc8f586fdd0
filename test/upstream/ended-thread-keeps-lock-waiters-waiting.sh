#!/usr/bin/env bash
# When a thread of Node ends while it holds a Web Lock, the lock is freed, but its waiters do not get it.
#
# They get it only when somebody requests a lock again, of any name.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat > holder.mjs <<'JS'
import { locks, parentPort } from 'node:worker_threads';
await locks.request('report', () => {
  parentPort.postMessage('holds');
  for (;;);
});
JS
cat > main.mjs <<'JS'
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { locks, Worker } from 'node:worker_threads';

const holder = new Worker('./holder.mjs');
await once(holder, 'message');
const granted = locks.request('report', () => 'granted');
const state = () => Promise.race([granted, setTimeout(1_000, 'waits')]);
await holder.terminate();
const afterEnd = await state();
await locks.request('other', () => {});
console.log(afterEnd, await state());
JS
seen=$(node main.mjs)
echo "$(node --version), after the end of the holder, after another request: $seen"
[ "$seen" = 'waits granted' ]
