import { pullFrom, solveWith } from '../../dist/node/index.js';

// Runs the streams of a plan on a pool.

/** Number of concurrent calls of `run`. */
const CALLS = 8;
/** Time after which a call is aborted, if the plan aborts it. */
const ABORT_MS = 4;

/** Message of the error that cancels a stream or a call. */
const REASON = 'cancelled by the plan';

/** Returns the task to submit. An uncloneable one gets a function as a property. */
const sent = (task) => (task.uncloneable ? { ...task, notCloneable: () => undefined } : task);

/** @returns {{ name: string, ended: Promise<void>, state: () => string }} `ended` never rejects. */
export function startStream(pool, stream, name, ledger) {
  return stream.kind === 'run' ? startCalls(pool, stream, name, ledger) : startPipeline(pool, stream, name, ledger);
}

function startPipeline(pool, stream, name, ledger) {
  const { kind, errors, delay, maxCrashes, timeout, slowConsumer, cancel } = stream;
  const controller = new AbortController();
  let seen = 0;
  let state = 'running';
  const ended = new Promise((resolve) => {
    let left = false;
    let subscription;
    const end = (how) => {
      state = how;
      resolve();
    };
    const leave = () => {
      if (cancel.how === 'signal') return controller.abort(new Error(REASON));
      left = true;
      subscription?.unsubscribe();
      end('left');
    };
    const record = (write) => {
      if (left) ledger.violate(`${name}: an outcome arrived after unsubscribing`);
      write();
      if (cancel && ++seen === cancel.after) leave();
    };
    const options = {
      maxCrashes,
      timeout,
      retry: { count: errors - 1, delay },
      signal: cancel?.how === 'signal' ? controller.signal : undefined,
    };
    const observer = {
      error(error) {
        if (!(cancel?.how === 'signal' && error?.message === REASON)) ledger.violate(`${name} errors: ${error?.stack}`);
        end('errored');
      },
      complete: () => end('complete'),
    };
    const tasks = sourceOf(stream);
    if (kind === 'solve') {
      const deadLetters = {
        next: ({ task, error, attempts, history }) => record(() => ledger.failed(task, error, attempts, history)),
      };
      const processing = slowConsumer ? { processResult: slowly() } : {};
      subscription = pullFrom(tasks)
        .pipe(solveWith(pool, { ...options, ...processing, deadLetters }))
        .subscribe({ ...observer, next: (value) => record(() => ledger.done(value)) });
    } else {
      const onOutcome = (outcome) => {
        // A task with the index -1 never entered the queue.
        if (!left && outcome.index >= 0) record(() => recordOutcome(ledger, outcome));
      };
      subscription = pullFrom(tasks)
        .pipe(solveWith(pool, { ...options, onOutcome }))
        .subscribe(observer);
    }
    if (left) subscription.unsubscribe();
    else if (cancel?.after === 0) leave();
  });
  return { name, ended, state: () => state };
}

function recordOutcome(ledger, { status, task, value, error, attempts }) {
  if (status === 'failed') return ledger.failed(task, error, attempts, undefined);
  if (status === 'cancelled') return ledger.cancelled(task);
  if (value?.id !== task.id || value?.attempt !== attempts)
    ledger.violate(`task ${task.id} got the result of task ${value?.id}, attempt ${value?.attempt} for ${attempts}`);
  return ledger.done(value);
}

/** Returns a consumer that takes 2 ms for every fourth result. */
function slowly() {
  let count = 0;
  return (value) => (++count % 4 === 0 ? new Promise((resolve) => setTimeout(resolve, 2, value)) : value);
}

function sourceOf({ source, tasks }) {
  if (source === 'iterable') return tasks.map(sent);
  return (async function* () {
    for (const [at, task] of tasks.entries()) {
      if (at % 50 === 49) await new Promise((resolve) => setImmediate(resolve));
      yield sent(task);
    }
  })();
}

function startCalls(pool, { tasks, timeout }, name, ledger) {
  let next = 0;
  let open = 0;
  async function callSequentially() {
    for (let task = tasks[next++]; task; task = tasks[next++]) {
      open++;
      await call(pool, task, timeout, ledger);
      open--;
    }
  }
  const ended = Promise.all(Array.from({ length: CALLS }, callSequentially)).then(() => undefined);
  return { name, ended, state: () => `${open} calls open, ${Math.max(0, tasks.length - next)} to come` };
}

async function call(pool, task, timeout, ledger) {
  const controller = new AbortController();
  const timer = task.aborted ? setTimeout(() => controller.abort(new Error(REASON)), ABORT_MS) : undefined;
  const given = sent(task);
  try {
    ledger.done(await pool.run(given, { timeout, signal: controller.signal }));
  } catch (error) {
    if (error?.message === REASON) ledger.cancelled(task);
    else ledger.failed(error?.task ?? task, error, error?.attempts, undefined);
  }
  clearTimeout(timer);
}
