#!/usr/bin/env bash
# RxJS 5 and 6 call an observer's functions on an object derived from it; RxJS 7 calls them on the observer.
#
# rxjs 5.5.12, 6.6.7, 7.8.2. An observer that keeps its state in `this` (this.count++) has, with 5 and 6, two states: what its functions write lands on the
# derived object and hides the observer's own. Whoever reads the observer sees nothing of it. The derived object's `unsubscribe` is that of the subscription, which
# is the only way to stop a source that emits before `subscribe` returns.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts rxjs5@npm:rxjs@5.5.12 rxjs6@npm:rxjs@6.6.7 rxjs7@npm:rxjs@7.8.2
cat > try.cjs <<'JS'
const assert = require('node:assert/strict');
const ranges = {
  '5.5.12': () => require('rxjs5').Observable.range(1, 3),
  '6.6.7': () => require('rxjs6').range(1, 3),
  '7.8.2': () => require('rxjs7').range(1, 3),
};
for (const [version, range] of Object.entries(ranges)) {
  let isObserver;
  const counter = {
    count: 0,
    next() {
      this.count++;
      isObserver = this === counter;
    },
  };
  range().subscribe(counter);
  const isOld = !version.startsWith('7');
  console.log(`rxjs ${version}: this === observer: ${isObserver}; the observer counted ${counter.count} of 3`);
  assert.equal(isObserver, !isOld);
  assert.equal(counter.count, isOld ? 0 : 3);
}
for (const version of ['5.5.12', '6.6.7']) {
  const seen = [];
  ranges[version]().subscribe({
    next(value) {
      seen.push(value);
      this.unsubscribe();
    },
  });
  assert.deepEqual(seen, [1]);
  console.log(`rxjs ${version}: this.unsubscribe() in next() stops a synchronous source after`, seen);
}
JS
node try.cjs
