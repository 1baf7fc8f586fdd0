#!/usr/bin/env bash
# TestScheduler.run throws if work of the asapScheduler cancels a timer that is due in the same frame.
#
# rxjs 7.8.2. With real timers the same code just cancels the timer, and so it does in virtual time if that is due a frame later.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts rxjs@7.8.2
node --input-type=module <<'JS'
import assert from 'node:assert/strict';
import { asapScheduler, isEmpty, lastValueFrom, observeOn, takeUntil, timer } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
const cancelled = (ms) => timer(ms).pipe(takeUntil(timer(10).pipe(observeOn(asapScheduler))), isEmpty());
function virtual(ms) {
  let seen;
  try {
    new TestScheduler(() => undefined).run(() => cancelled(ms).subscribe((value) => (seen = value)));
  } catch (error) {
    return error.message;
  }
  return seen;
}
const seen = { real: await lastValueFrom(cancelled(10)), frameLater: virtual(11), sameFrame: virtual(10) };
console.log('rxjs 7.8.2, is the timer cancelled?', seen);
assert.deepEqual(seen, { real: true, frameLater: true, sameFrame: 'Expected a due immediate or interval' });
JS
