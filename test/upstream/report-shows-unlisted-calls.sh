#!/usr/bin/env bash
# Node's diagnostic report shows whether a call is under way in a thread, even if the call is no listed resource.
#
# Node 26.15. The entry `loop` is active during the call, and no longer when its promise resumes the caller. The setting
# `excludeNetwork` belongs to one thread, so a worker can change it without affecting the main thread.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat > try.mjs <<'JS'
import { pbkdf2 } from 'node:crypto';
import { promisify } from 'node:util';
import { isMainThread, parentPort, Worker } from 'node:worker_threads';
if (isMainThread) {
  new Worker(import.meta.filename).on('message', (seen) => console.log(`${seen}, shared: ${process.report.excludeNetwork}`));
} else {
  process.report.excludeNetwork = true;
  const isActive = () => process.report.getReport().libuv.find(({ type }) => type === 'loop').is_active;
  const call = promisify(pbkdf2)('text', 'salt', 200, 32, 'sha256');
  const during = `listed: ${process.getActiveResourcesInfo().length}, active: ${isActive()}`;
  await call;
  parentPort.postMessage(`${during}, afterwards: ${isActive()}`);
}
JS
seen=$(node try.mjs)
echo "$seen"
[ "$seen" = 'listed: 0, active: true, afterwards: false, shared: false' ]
