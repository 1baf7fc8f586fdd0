import { Observable } from 'threads/observable';
import { expose, registerSerializer, Transfer } from 'threads/worker';
import { serializer } from '../../../../test/fixtures/threads-js/money.mjs';

registerSerializer(serializer);

const never = () => new Promise(() => undefined);

expose({
  add: (a, b) => a + b,
  double: (money) => money.times(2),
  size: (buffer) => Transfer({ buffer, size: buffer.byteLength }, [buffer]),
  values: (values) => Observable.from(values),
  uncaught() {
    setTimeout(() => {
      throw new Error('nobody catches this');
    });
    return never();
  },
  rejection() {
    Promise.reject(new Error('nobody handles this'));
    return never();
  },
  hang: never,
});
