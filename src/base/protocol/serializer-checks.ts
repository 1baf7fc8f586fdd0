// Detects serializers that do not match, and options that cannot be cloned, before any task is sent.
//
// When a worker starts, each side sends a _sample_: a known value, encoded with its `serializer`. The other side must
// be able to decode it.

import { pack, snapshot, unpack } from '#codec';
import { DEVELOPMENT } from '#development';
import { OptionError } from '../../errors.js';
import { describeThrown } from '../../utils/describe.js';
import { tryOr } from '../../utils/try-or.js';
import { decodeWith, encodeWith, type Serializer } from '../serialization/serializer.js';
import type { CloneRules } from '../serialization/value-format.js';
import type { SerializerSample, UpFrame } from './frames.js';

/** What a worker reports about its serializer during the handshake. */
export type SerializerInfo = Pick<UpFrame & { type: 'ready' }, 'sample' | 'isThreadsJs'>;

type Side = 'pool' | 'worker';

/**
 * Encodes the sample twice to detect stateful serializers: if the keys are cached, the other side cannot decode the
 * second encoding.
 *
 * @throws OptionError: it cannot encode plain data
 */
export function sampleOf(serializer: Serializer | undefined, side: Side): SerializerSample {
  try {
    encodeWith(serializer, sampleValue(side));
    return serializer && pack(encodeWith(serializer, sampleValue(side)));
  } catch (thrown) {
    // Production builds for browsers leave out the explanation.
    if (!DEVELOPMENT) throw thrown;
    const expected = 'serializer must synchronously encode any plain data to a cloneable value';
    throw new OptionError('serializer', serializer, `${expected}: ${describeThrown(thrown)}`);
  }
}

/** Whether the serializer can decode the other side's sample. Also true if neither side has a serializer. */
export function canRead(serializer: Serializer | undefined, sample: SerializerSample | null, side: Side): boolean {
  if (!serializer || !sample) return !serializer && sample === undefined;
  return tryOr(() => JSON.stringify(decodeWith(serializer, unpack(sample)))) === JSON.stringify(sampleValue(side));
}

/** Returns the error to report if the serializers of the pool and the worker do not match. */
export function serializerMismatch(serializer: Serializer | undefined, info: SerializerInfo): OptionError | undefined {
  if (canRead(serializer, info.sample, 'worker')) return undefined;
  let reason = mismatchReason(serializer, info);
  try {
    // If the pool's serializer cannot even decode its own sample, that error belongs in the message.
    if (serializer) decodeWith(serializer, unpack(sampleOf(serializer, 'pool')));
  } catch (thrown) {
    reason += `. Its decode throws ${describeThrown(thrown)}`;
  }
  return new OptionError('serializer', serializer, `serializer ${reason}`);
}

/**
 * Clones the value of an option, so that it is what the workers will receive.
 *
 * @throws OptionError: the value cannot be cloned, so it could never be sent to a worker
 */
export function cloneOption(option: string, value: unknown, rules: CloneRules, serializer?: Serializer): unknown {
  try {
    return snapshot(option, value, rules, serializer);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new OptionError(option, value, `${option} must be cloneable: ${reason}`);
  }
}

/**
 * Each side uses different keys, so that a stateful serializer cannot learn the other side's keys from its own sample.
 */
const sampleValue = (side: Side): object => ({ [side]: [1, 0.5, 'é', true, null] });

function mismatchReason(serializer: Serializer | undefined, { sample, isThreadsJs }: SerializerInfo): string {
  if (!serializer) return 'is missing: the worker has one, and the pool needs the same';
  if (isThreadsJs) {
    return 'must be omitted, because the worker calls expose of threads.js: use registerSerializer, or exposeSolver';
  }
  if (sample === undefined) {
    return 'is missing in the worker file: write exposeSolver(solve, { serializer }), or export both without that call';
  }
  return (
    'differs from that of the worker, or keeps state between values, as with the msgpackr options structures and ' +
    'sequential: give the pool and the worker the same synchronous, stateless serializer'
  );
}
