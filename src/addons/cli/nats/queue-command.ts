// `rearguard queue`: fills and inspects a queue on NATS.

import { escapeLine } from '../../../utils/describe.js';
import type { NatsQueue, QueueDeadLetter } from '../../nats/queue/options.js';
import { parseJson, stringifyJson } from '../../task-json.js';
import { OUTPUT_CLOSED, SIGNALS } from '../exit-codes.js';
import {
  asPositiveInteger,
  asText,
  CONNECTION_FLAGS,
  helpOf,
  parseCommandLine,
  toggle,
  UsageError,
  valueFlag,
} from '../flags.js';
import { checkLinesFlag, FORMAT_FLAGS, type InputFormat } from '../input/formats.js';
import { checkInputs, STDIN, utf8 } from '../input/lines.js';
import { TaskReader } from '../input/task-reader.js';
import { withoutLogins } from '../mask-logins.js';
import { jsonLine, rawText } from '../output/json-lines.js';
import { printChecked } from '../output/terminal.js';
import { printFailure } from '../print-error.js';
import type { OpenQueue } from './connection.js';

const FLAGS = {
  nats: valueFlag(asText, 'URL', 'the server (default nats://127.0.0.1:4222)'),
  lines: toggle('with add, read plain text instead of JSON'),
  ...FORMAT_FLAGS,
  all: toggle('with discard, delete all failed tasks'),
  replicas: valueFlag(asPositiveInteger, 'N', 'number of replicas for a new queue (default 1)'),
  ...CONNECTION_FLAGS,
  help: toggle(),
};

/** How long `add` waits after a signal for the server to confirm the tasks in flight. */
const CONFIRM_TIMEOUT_MS = 2_000;

const HELP = `rearguard queue create NAME       creates the queue, unless it exists
rearguard queue add NAME [FILE…]  adds each task of FILE or of standard input
rearguard queue status NAME       counts waiting, active and failed (dead) tasks
rearguard queue machines NAME     lists the processes that take its tasks
rearguard queue dead NAME         prints each failed task with its ID
rearguard queue retry NAME [ID…]  queues these failed tasks again, or all
rearguard queue discard NAME ID…  deletes these failed tasks
${helpOf(FLAGS, 22)}
To solve the tasks: rearguard run WORKER --nats URL --queue NAME`;

/** `rearguard queue`: adds tasks to a queue, or inspects it. Sets the exit code of the process. */
export async function queueCommand(args: readonly string[]): Promise<void> {
  try {
    const { flags, others } = parseCommandLine(args, FLAGS);
    if (flags.help) return await print(HELP);
    const [verb = '', name, ...operands] = others;
    const action = Object.hasOwn(ACTIONS, verb) ? ACTIONS[verb] : undefined;
    if (!action) {
      throw new UsageError(`the action must be one of ${Object.keys(ACTIONS).join(', ')}: got ${JSON.stringify(verb)}`);
    }
    if (name === undefined) throw new UsageError('NAME is missing: the name of the queue');
    // After NAME, `add` takes files, and `retry` and `discard` take the ids of dead letters.
    if (!['add', 'retry', 'discard'].includes(verb) && operands.length > 0) {
      throw new UsageError(`${verb} takes only a NAME: unexpected argument ${operands[0]}`);
    }
    checkSelection(verb, operands, flags.all);
    checkLinesFlag(flags);
    const { nats = 'nats://127.0.0.1:4222', replicas } = flags;
    // The NATS client is optional, so it is loaded only after the arguments are validated.
    const { openQueue } = await import('./connection.js');
    // `add` turns its tasks into text itself, because it needs their sizes. So `encode` passes that text on unchanged.
    const codec = { encode: String, decode: (body: Uint8Array) => parseJson(utf8.decode(body)) };
    // Only two actions create a missing queue, so that a mistyped name does not leave one behind.
    const mustExist = verb !== 'create' && verb !== 'add';
    const queue = openQueue({ servers: nats, name, login: flags, replicas }, codec, mustExist);
    // If `head` closes the pipe early, exit at once with the exit code for SIGPIPE. `print` reports other errors.
    process.stdout.on('error', ({ code }: NodeJS.ErrnoException) => code === 'EPIPE' && process.exit(OUTPUT_CLOSED));
    await action(queue, operands, flags).finally(() => queue.close());
  } catch (error) {
    process.exitCode = printFailure('rearguard queue', error);
  }
}

/**
 * Checks that `discard` has either ids or `--all`. If a filter selects no id, `xargs` still runs the command, which
 * must not delete every letter then.
 *
 * @throws UsageError
 */
function checkSelection(verb: string, ids: readonly string[], all = false): void {
  if (all && verb !== 'discard') throw new UsageError(`--all applies only to discard: got ${verb}`);
  const hasIds = ids.length > 0;
  if (verb === 'discard' && all === hasIds) {
    throw new UsageError(`discard needs either IDs or --all: got ${all ? 'both' : 'neither'}`);
  }
}

/** `operands` are the words after NAME: files for `add`, and ids for `retry` and `discard`. */
type Action = (queue: OpenQueue, operands: readonly string[], format: InputFormat) => Promise<unknown>;

/**
 * Returns the dead letters with these ids. All are found before the caller changes any, so a wrong id changes nothing.
 *
 * @throws UsageError: an id matches no dead letter.
 */
async function findLetters(queue: NatsQueue<unknown>, ids: readonly string[]): Promise<QueueDeadLetter<unknown>[]> {
  const missing = new Set(ids);
  const found = [];
  for await (const letter of queue.deadLetters()) {
    if (missing.delete(letter.id)) found.push(letter);
    if (missing.size === 0) return found;
  }
  const given = [...missing].map(jsonLine).join(', ');
  throw new UsageError(`ID must be one that rearguard queue dead prints: got ${given}. Nothing was changed`);
}

/** Retries or removes the dead letters with these ids, or all if there are no ids. Returns their number. */
async function eachLetter(queue: NatsQueue<unknown>, ids: readonly string[], method: 'retry' | 'remove') {
  let count = 0;
  for await (const letter of ids.length > 0 ? await findLetters(queue, ids) : queue.deadLetters()) {
    await letter[method]();
    count++;
  }
  return count;
}

/**
 * Returns an `AbortSignal` whose reason is the first signal that the process receives. After that, the tasks in flight
 * get a moment to be confirmed, so that their count is exact. Closing the queue then ends a wait through an outage.
 */
function stopOnSignals(queue: NatsQueue<unknown>): AbortSignal {
  const stop = new AbortController();
  for (const signal of SIGNALS) {
    // `npx` repeats a signal, so the listener stays.
    process.on(signal, () => {
      stop.abort(signal);
      setTimeout(queue.close, CONFIRM_TIMEOUT_MS);
      // If the reader of the output has stalled, `add` cannot print its count, or has returned and cannot exit.
      setTimeout(dieOf, 2 * CONFIRM_TIMEOUT_MS, signal);
    });
  }
  return stop.signal;
}

/** Ends the process by `signal`. Unlike an exit code, that also ends a loop of the shell. */
function dieOf(signal: NodeJS.Signals): never {
  process.removeAllListeners(signal).kill(process.pid, signal);
  // The first process of a container ignores a signal for which it has no listener.
  process.exit(1);
}

const ACTIONS: Readonly<Record<string, Action>> = {
  create: ({ store }) => store.create().then(() => print('ready')),
  /** Adds a task for each input line. A line that is invalid or too large is reported and skipped, with exit code 1. */
  async add(queue, files, format) {
    checkInputs(files);
    const { addAll } = await import('../../nats/queue/add-all.js');
    const skip = (at: string, error: Error): void => {
      process.stderr.write(`rearguard queue: ${withoutLogins(at)}: ${escapeLine(error.message)}\n`);
      process.exitCode = 1;
    };
    const tasks = new TaskReader(files.length > 0 ? files : [STDIN], format, {
      // Unlike a run, `add` has no dead letter file to clear at the start, and no output of results to wait for.
      read: () => undefined,
      waitForDrain: () => undefined,
      broken: ({ at, error }) => skip(at, error),
    });
    const stop = stopOnSignals(queue);
    // `addAll` limits the data in flight by `length`. `at` is noted now, because the reader moves on before the server
    // answers.
    const encode = (task: unknown) => {
      // A read that was pending at the signal may still give a task, which would be stored but not counted.
      stop.throwIfAborted();
      const text = format.lines ? (task as string) : stringifyJson(task);
      return { text, length: text.length, at: tasks.at };
    };
    let count = 0;
    const add = ({ text, at }: ReturnType<typeof encode>): Promise<void> =>
      queue.add(text).then(
        () => void count++,
        // A RangeError means that this task is too large for the server. Any other error ends the command.
        (error) => (error instanceof RangeError ? skip(at, error) : Promise.reject(error)),
      );
    try {
      await addAll(tasks, encode, add, queue.store.connection, stop).catch(async (error) => {
        // Running the command again would add some tasks twice, so the user has to know how many were added.
        if (count > 0 || stop.aborted) await print(`${count} added`);
        throw error;
      });
      await print(`${count} added`);
    } finally {
      if (stop.aborted) dieOf(stop.reason);
      // After a failure, the input may still be open, which would keep the process alive.
      void tasks.return();
    }
  },
  status: async (queue) => print(jsonLine(await queue.counts())),
  async machines({ store }) {
    for (const { name, ip, uptime, idle, out_msgs } of await store.machines()) {
      await print(jsonLine({ name, ip, uptime, idle, received: out_msgs }));
    }
  },
  async dead(queue) {
    for await (const { data, bytes, error, deliveries, id, time, machine } of queue.deadLetters()) {
      // A message that cannot be decoded has no `data`, so its bytes are shown.
      await print(jsonLine({ task: data === undefined ? rawText(bytes) : data, error, deliveries, id, time, machine }));
    }
  },
  retry: async (queue, ids) => print(`${await eachLetter(queue, ids, 'retry')} added again`),
  discard: async (queue, ids) => print(`${await eachLetter(queue, ids, 'remove')} deleted`),
};

const print = (line: string): Promise<void> => printChecked(`${line}\n`);
