#!/usr/bin/env bash
# The browsers' Observable is no Observable to RxJS, and calls the functions of its observer without `this`.
#
# rxjs 7.8.2, observable-polyfill 0.0.11 (a polyfill of https://wicg.github.io/observable/). Chromium 156 does the same with its own Observable.
#
# 1. It has neither Symbol.observable nor '@@observable', no `lift` and no `pipe`: RxJS's `from` throws a TypeError.
# 2. Its `subscribe` takes the functions out of the observer and calls them with `this` undefined, so the methods of a class instance (an RxJS Subject or
#    Subscriber is one) do not find their object. An observer of arrow functions works.
# 3. `subscribe` returns undefined; the only way to unsubscribe is the `signal` of its second argument.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts rxjs@7.8.2 observable-polyfill@0.0.11
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { Observable } from 'observable-polyfill/fn';
import { from } from 'rxjs';

const native = new Observable((subscriber) => {
  subscriber.next(1);
  subscriber.complete();
});
assert.throws(() => from(native), { name: 'TypeError', message: /You provided an invalid object where a stream was expected/ });
console.log('1. from(native): TypeError, "You provided an invalid object where a stream was expected"');

const heard = [];
class Plain {
  next(value) {
    heard.push([value, this]);
  }
}
const returned = native.subscribe(new Plain());
assert.deepEqual(heard, [[1, undefined]]);
console.log('2. next() of a class instance is called with this =', heard[0][1]);
const values = [];
native.subscribe({ next: (value) => values.push(value), complete: () => values.push('complete') });
assert.deepEqual(values, [1, 'complete']);

assert.equal(returned, undefined);
const controller = new AbortController();
let isActive;
new Observable((subscriber) => {
  subscriber.addTeardown(() => {
    isActive = false;
  });
  isActive = true;
}).subscribe({}, { signal: controller.signal });
assert.equal(isActive, true);
controller.abort();
assert.equal(isActive, false);
console.log('3. subscribe() returns', returned, 'and ends by its signal');
JS
node try.mjs
