import { isSerializer } from '../../base/serialization/serializer.js';
import { serializerOf } from '../call-hook.js';

/** Throws a `TypeError` if a hook is unknown, the serializer is none, or a function is given in place of the hooks. Workers do not load the rules for options, to stay small. */
export function checkHooks(hooks: object, known: string[] = ['setup', 'teardown', 'onBroadcast', 'serializer']): void {
  for (const name of typeof hooks === 'function' ? ['(a function)'] : Object.keys(hooks)) {
    if (!known.includes(name)) throw new TypeError(`unknown hook ${name}: did you mean { ${known.join(', ')} }?`);
  }
  const serializer: unknown = serializerOf(hooks);
  if (serializer !== undefined && !isSerializer(serializer))
    throw new TypeError('serializer must be an object with the functions encode and decode');
}
