#!/usr/bin/env bash
# A signal that was sent to a stopped Node process can be reported many turns after input that was sent later.
#
# Linux gives a signal to the main thread of a running process, so Node reports it by the next poll phase. After
# SIGCONT, the first thread to run takes it. If that thread loses the CPU before its handler has notified the event
# loop, the main thread carries on unaware. That is a race, which a busy machine makes more likely.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat > child.mjs <<'JS'
import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';

let signals = 0;
let inputs = 0;
process.on('SIGINT', () => signals++);
process.stdin.on('data', async () => {
  inputs++;
  // Two turns include a whole poll phase.
  await nextTurn();
  await nextTurn();
  const isLate = signals < inputs;
  if (isLate) await once(process, 'SIGINT');
  console.log(isLate ? 'late' : 'in time');
});
console.log('ready');
JS
cat > parent.mjs <<'JS'
import assert from 'node:assert';
import { spawn } from 'node:child_process';
import { once } from 'node:events';

const ROUNDS = 500;
async function countLate({ stop }) {
  const child = spawn(process.execPath, ['child.mjs']);
  await once(child.stdout, 'data');
  let late = 0;
  for (let round = 0; round < ROUNDS; round++) {
    if (stop) child.kill('SIGSTOP');
    child.kill('SIGINT');
    child.stdin.write('x');
    if (stop) child.kill('SIGCONT');
    if (String(await once(child.stdout, 'data')).includes('late')) late++;
  }
  child.stdin.end();
  await once(child, 'close');
  return late;
}
const running = await countLate({ stop: false });
const stopped = await countLate({ stop: true });
console.log(`Node ${process.version}: of ${ROUNDS} signals, ${running} were late while running, ${stopped} after a stop`);
assert(stopped > running);
JS
for version in 20.20.2 26.10.0; do
  micromamba create --yes --quiet --prefix "$dir/$version" --override-channels --channel conda-forge "nodejs==$version" >/dev/null
  "$version/bin/node" parent.mjs
done
