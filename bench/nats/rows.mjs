// What is measured, beside whom, and the targets. A load returns one figure, or several by name: then a line names its `part`.
// A `target` is judged beside a rival, and a `floor` beside the build of `--before`.
// `measure` takes one engine. `measureAll` takes all of a row, and returns a list.
import { latencies, limited, payload, redelivery, takeover, tiny, turnaround, twentyMs } from './loads.mjs';
import { eightConsumers, tinyFromQueue } from './queue/loads.mjs';

const digits =
  (count, unit = '') =>
  (value) =>
    value.toLocaleString('en', { minimumFractionDigits: count, maximumFractionDigits: count }) + unit;
const wholeMs = digits(0, ' ms');
const fineMs = digits(3, ' ms');

const atLeastTimes = (times) => ({ text: `≥ ${times} ×`, ratio: (ratio) => ratio >= times });
const atMostTimes = (times) => ({ text: `≤ ${times} ×`, ratio: (ratio) => ratio <= times });
const atMostMs = (ms) => ({ text: `≤ ${wholeMs(ms)}`, value: (value) => value <= ms });

const HALF = atLeastTimes(0.5);

const payloadRow = (size, bytes, floor) => ({
  name: `payload-${size.replace(' ', '')}`,
  others: floor ? ['bare', 'before'] : ['bare'],
  measure: (engine, settings) => payload(engine, settings, bytes),
  lines: [{ what: `tasks and results of ${size}`, shown: digits(1, ' MB/s'), floor }],
});

const sharedRow = (name, what, shared, keys) => ({
  name: `shared-${name}`,
  others: ['before'],
  measure: (engine, settings) => limited(engine, settings, shared, keys),
  lines: [{ what: `calls per second under ${what}`, shown: digits(0), floor: HALF }],
});

const queueRow = (other, times) => ({
  name: `queue-${other}`,
  others: [other],
  measure: tinyFromQueue,
  lines: [
    { what: 'queue: empty tasks per second', part: 'rate', shown: digits(0), target: atLeastTimes(times) },
    { what: 'queue: processor time of the consumer', part: 'cpu', shown: digits(1, ' µs') },
  ],
});

/** Only the bare client has two publishes. */
async function calls(engines, settings) {
  const bare = engines.find(({ name }) => name === 'bare');
  const ways = engines.map((engine) => [engine, 'request']);
  const times = await latencies(bare ? [...ways, [bare, 'twoPublishes']] : ways, settings);
  return engines.map((engine, at) => ({ request: times[at], publishes: engine === bare ? times.at(-1) : times[at] }));
}

export const rowsFor = ({ ackWaitMs }) => [
  {
    name: 'tiny',
    others: ['bullmq', 'before'],
    measure: tiny,
    lines: [{ what: 'empty tasks per second', shown: digits(0), target: atLeastTimes(10), floor: HALF }],
  },
  {
    name: '20ms',
    others: ['bullmq'],
    measure: twentyMs,
    lines: [
      {
        what: 'tasks of 20 ms: busy time of the slots',
        shown: (share) => `${(share * 100).toFixed(1)} %`,
        target: { text: '≥ 95 %', value: (share) => share >= 0.95 },
      },
    ],
  },
  {
    name: 'kill-host',
    others: ['bullmq'],
    measure: redelivery,
    lines: [
      {
        what: 'killed host → its last task has\nbegun elsewhere, worst run',
        shown: wholeMs,
        worst: true,
        target: atMostMs(1.1 * ackWaitMs),
      },
    ],
  },
  payloadRow('1 kB', 1_000),
  payloadRow('64 kB', 64_000, HALF),
  payloadRow('600 kB', 600_000),
  payloadRow('8 MB', 8_000_000),
  {
    name: 'run',
    others: ['bare'],
    measureAll: calls,
    lines: [
      { what: 'run p50, beside a request and its answer', part: 'request', shown: fineMs, target: atMostTimes(3) },
      { what: 'run p50, beside two JetStream publishes', part: 'publishes', shown: fineMs },
    ],
  },
  {
    name: 'idle',
    others: ['before'],
    measureAll: (engines, settings) =>
      latencies(
        engines.map((engine) => [engine, 'stored']),
        settings,
      ),
    lines: [{ what: 'one task of natsPool to an idle host, p50', shown: fineMs }],
  },
  sharedRow('pool', 'a shared concurrency of 4', { concurrency: 4 }),
  sharedRow('keys', 'shared limits for 100 keys', { perKey: {} }, 100),
  {
    name: 'turnaround',
    others: [],
    measure: turnaround,
    lines: [
      { what: 'start → first result', part: 'first', shown: wholeMs, target: atMostMs(100) },
      { what: 'last result → host is free', part: 'free', shown: wholeMs, target: atMostMs(100) },
    ],
  },
  {
    name: 'kill-controller',
    others: ['before'],
    measure: takeover,
    lines: [
      { what: 'killed controller → next result', part: 'resumed', shown: wholeMs },
      { what: 'killed controller → end of the run', part: 'ended', shown: wholeMs },
      { what: 'killed controller: tasks run again', part: 'ranAgain', shown: digits(0) },
      { what: 'killed controller: results delivered again', part: 'cameAgain', shown: digits(0) },
    ],
  },
  queueRow('bullmq', 3),
  queueRow('bare', 0.8),
  {
    name: 'queue-scale',
    others: [],
    measure: eightConsumers,
    lines: [
      {
        what: 'queue: 8 consumers beside 1, tasks that sleep',
        shown: digits(2, ' ×'),
        target: { text: '≥ 7 ×', value: (times) => times >= 7 },
      },
    ],
  },
];
