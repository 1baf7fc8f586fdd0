// Checks for streams and consumers that the user has created, whose settings could silently lose or strand tasks.

import type { ConsumerConfig, StreamConfig } from '@nats-io/jetstream';
import { OptionError } from '../../../base/errors/error-classes.js';
import { MAX_FETCH_MS } from '../fetch-loop.js';
import { NANOS_PER_MS } from '../streams.js';

const matchesAny = (patterns: string[], subject: string): boolean => patterns.some((each) => matches(each, subject));

function matches(pattern: string, subject: string): boolean {
  const [expected, given] = [pattern.split('.'), subject.split('.')];
  const fits = expected.at(-1) === '>' ? given.length >= expected.length : given.length === expected.length;
  return fits && expected.every((token, at) => token === given[at] || token === '*' || token === '>');
}

/** Returns the subject, or its pattern, under which a stream stores a message. Undefined if it does not store it. */
export function storedAs(
  { subjects = [], subject_transform: transform }: StreamConfig,
  subject: string,
): string | undefined {
  if (!matchesAny(subjects, subject)) return undefined;
  return transform && matches(transform.src || '>', subject) ? transform.dest : subject;
}

/** @throws OptionError: the stream does not store `subject`. A mirror has no subjects, and is accepted. */
export function checkSubject({ name, subjects = [] }: StreamConfig, subject: string): void {
  if (subjects.length === 0 || matchesAny(subjects, subject)) return;
  const allowed = `one that the stream ${name} stores (${subjects.join(', ')})`;
  throw new OptionError('subject', subject, `subject must be ${allowed}: got "${subject}"`);
}

/** Returns what is wrong with a consumer, as the end of "the consumer must …". */
export function unmetRequirement(config: ConsumerConfig, subject: string | undefined): string | undefined {
  const { deliver_subject, ack_policy, max_deliver = -1, headers_only, max_expires } = config;
  const filters = config.filter_subjects ?? [config.filter_subject || '>'];
  if (deliver_subject || headers_only) return 'be a pull consumer of whole messages';
  if (ack_policy !== 'explicit') return `have the ack_policy explicit: got ${ack_policy}`;
  if (max_deliver > 0)
    return `have no max_deliver, at which messages are stranded: got ${max_deliver}. Use maxDeliveries`;
  if (max_expires && max_expires < MAX_FETCH_MS * NANOS_PER_MS)
    return `have a max_expires of at least ${MAX_FETCH_MS} ms: got ${max_expires / NANOS_PER_MS} ms`;
  if (subject && !matchesAny(filters, subject))
    return `take the subject ${subject}: it takes only ${filters.join(', ')}. Set the consumer option to another name`;
  return undefined;
}
