import { BEHAVIOURS, behaviourAt } from './behaviours.mjs';
import { endsOf, everyTask, NO_SLACK, slackOf } from './oracle.mjs';

/** Maximum number of unplanned timeouts that a busy machine can explain. More are a violation. */
const maxUnplannedTimeouts = (tasks) => Math.max(3, tasks / 200);
const MAX_VIOLATIONS = 20;

/** Checks every outcome against the plan. */
export class Ledger {
  /** @type {string[]} */
  violations = [];
  tally = { done: 0, failed: 0, cancelled: 0, unplanned: 0 };
  /** Number of outcomes of any kind so far. It grows as long as there is progress. */
  recorded = 0;
  #plan;
  #slack;
  /** @type {Map<number, { task: object, stream: object, name: string, end?: string, due: boolean }>} */
  #accounts = new Map();

  constructor(plan) {
    this.#plan = plan;
    this.#slack = slackOf(plan);
    for (const [at, stream] of plan.streams.entries()) {
      const name = `${stream.kind} ${at}`;
      for (const task of everyTask(stream.tasks)) this.#accounts.set(task.id, { task, stream, name, due: false });
      for (const task of stream.tasks) this.#accounts.get(task.id).due = true;
    }
  }

  violate(what) {
    if (this.violations.length < MAX_VIOLATIONS) this.violations.push(what);
  }

  /** Records a result. */
  done(value) {
    const account = this.#record(value?.id, `done@${value?.attempt}`);
    if (!account) return;
    this.tally.done++;
    for (const child of account.task.children ?? []) this.#accounts.get(child.id).due = true;
  }

  /** Records a failed task. `history` is undefined if the API does not report it. */
  failed(task, error, attempts, history) {
    const account = this.#record(task?.id, `${error?.name}@${attempts}`);
    if (!account) return;
    this.tally.failed++;
    if (error.task?.id !== task.id) this.violate(`task ${task.id}: its error names another task`);
    if (error.attempts !== attempts)
      this.violate(`task ${task.id}: ${attempts} attempts, ${error.attempts} in its error`);
    if (history && history.length !== attempts)
      this.violate(`task ${task.id}: ${attempts} attempts, ${history.length} in its history`);
    if (task.uncloneable || this.#slack.expected) return;
    for (const { attempt, error: each } of history ?? [{ attempt: attempts, error }]) {
      const { ends, pattern } = BEHAVIOURS[behaviourAt(account.task, attempt)];
      if (each.name === ends && pattern && !pattern.test(each.message))
        this.violate(`task ${task.id}, attempt ${attempt}: unexpected message "${each.message}"`);
    }
  }

  cancelled(task) {
    const account = this.#accounts.get(task?.id);
    const allowed = account && (account.stream.cancel || account.task.aborted);
    if (!allowed) this.violate(`task ${task?.id}: cancelled unexpectedly`);
    if (this.#record(task?.id, 'cancelled')) this.tally.cancelled++;
  }

  /** Makes the final checks, after the last outcome. */
  close(status) {
    for (const [id, { end, due }] of this.#accounts)
      if (end !== undefined && !due) this.violate(`task ${id} ended in ${end}, though its parent was not done`);
    const open = this.open();
    if (open.length > 0) this.violate(`${open.length} tasks without an outcome: ${open.slice(0, 8).join(', ')}`);
    const late = maxUnplannedTimeouts(this.#accounts.size);
    if (!this.#slack.expected && this.tally.unplanned > late)
      this.violate(`${this.tally.unplanned} unplanned timeouts; at most ${late} are allowed`);
    if (status) this.#compare(status);
  }

  /** Lists the tasks whose outcome is due but missing. */
  open() {
    const open = [];
    for (const [id, { task, stream, name, end, due }] of this.#accounts)
      if (due && end === undefined && !stream.cancel)
        open.push(`${id} (${name}: ${task.behaviours.join(' ') || 'ok'})`);
    return open;
  }

  #record(id, end) {
    this.recorded++;
    const account = this.#accounts.get(id);
    if (!account) return void this.violate(`an outcome of an unknown task: ${id} ${end}`);
    const { task, stream, name } = account;
    const description = `task ${id} (${name}: ${task.behaviours.join(' ') || 'ok'}) ended in ${end}`;
    if (account.end !== undefined) return void this.violate(`${description}, after ${account.end}`);
    account.end = end;
    if (end === 'cancelled' || endsOf(task, stream, NO_SLACK).has(end)) return account;
    const allowed = endsOf(task, stream, this.#slack);
    if (allowed.has(end)) this.tally.unplanned++;
    else this.violate(`${description}; expected: ${[...allowed].join(', ')}`);
    return account;
  }

  #compare(status) {
    const { pulled, enqueued, queued, inFlight, waitingRetry, done, failed, cancelled } = status;
    const all = pulled + enqueued;
    const description = JSON.stringify({ pulled, enqueued, queued, inFlight, waitingRetry, done, failed, cancelled });
    if (queued + inFlight + waitingRetry + done + failed + cancelled !== all)
      this.violate(`the task counts do not add up: ${description}`);
    if (queued + inFlight + waitingRetry > 0) this.violate(`closed with work left: ${description}`);
    // The status also counts the outcomes that a cancelled stream no longer delivers.
    const isComplete = !this.#plan.streams.some(({ cancel }) => cancel);
    for (const name of ['done', 'failed', 'cancelled']) {
      const [counted, seen] = [status[name], this.tally[name]];
      if (isComplete ? counted !== seen : counted < seen)
        this.violate(`${seen} outcomes ${name} seen, ${counted} in ${description}`);
    }
  }
}
