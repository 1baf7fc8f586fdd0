import type { LogLine } from '../../../base/types/log-line.js';
import type { Observer } from '../../../base/types/pool-observer.js';
import type { Task, WorkerId } from '../../../base/types/task.js';

/** Number of lines that are kept of each attempt, for its dead letter. */
const LAST_LINES = 20;

/** Keeps the last lines of the tasks that are not settled, and adds them to the history of a task that fails. */
export class AttemptLines implements Observer {
  /** By the id of the task, then by attempt. */
  private readonly lines = new Map<number, LogLine[][]>();

  isOpen(taskId: number): boolean {
    return this.lines.has(taskId);
  }

  add(line: LogLine, attempt: number): void {
    const attempts = line.taskId === undefined ? undefined : this.lines.get(line.taskId);
    if (!attempts) return;
    attempts[attempt] ??= [];
    if (attempts[attempt].push(line) > LAST_LINES) attempts[attempt].shift();
  }

  started(_worker: WorkerId, tasks: readonly Task[]): void {
    for (const { id } of tasks) if (!this.lines.has(id)) this.lines.set(id, []);
  }

  done(_worker: WorkerId, tasks: readonly Task[]): void {
    this.cancelled(tasks);
  }

  cancelled(tasks: readonly Task[]): void {
    for (const { id } of tasks) this.lines.delete(id);
  }

  failed({ id, history = [] }: Task): void {
    for (const each of history) Object.assign(each, { logs: this.lines.get(id)?.[each.attempt] ?? [] });
    this.lines.delete(id);
  }
}
