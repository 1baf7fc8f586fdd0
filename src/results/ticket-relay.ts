import { Claim } from '../base/interop/claim.js';
import { Held, isHeld } from '../base/interop/held.js';
import type { ConsumerFailure } from '../base/types/pipeline.js';
import type { Task } from '../base/types/task.js';

/**
 * Carries acknowledgement tickets from the inputs of a stream to its results, so that an upstream queue or journal
 * waits for the consumer of this stream. Child tasks have the index of their parent, and therefore share its ticket.
 */
export class TicketRelay {
  /** By task index. `pending` counts the tasks and streamed results that have yet to reach the result buffer. */
  private readonly inputs = new Map<number, { readonly claim: Claim; pending: number }>();

  /** Keeps the tickets of consecutive inputs, and returns the bare values. */
  receive(values: readonly unknown[], firstIndex: number): unknown[] {
    return values.map((given, at) => {
      if (!isHeld(given)) return given;
      const { value, ticket } = given;
      this.inputs.set(firstIndex + at, { claim: new Claim(ticket.release.bind(ticket)), pending: 1 });
      return value;
    });
  }

  /** A task has produced `count` child tasks or streamed results. */
  expect({ index }: Task, count: number): void {
    const input = this.inputs.get(index);
    if (input) input.pending += count;
  }

  /** Returns a result for the result buffer, as `Held` if its task has a ticket. */
  attach(task: Task, result: unknown): unknown {
    const ticket = this.inputs.get(task.index)?.claim.join(undefined);
    this.complete(task);
    return ticket ? new Held(result, ticket) : result;
  }

  /** A task or a streamed result needs no more work from this stream. */
  complete({ index }: Task): void {
    const input = this.inputs.get(index);
    if (!input || --input.pending > 0) return;
    this.inputs.delete(index);
    input.claim.release(true);
  }

  /** Leaves the input of a task unacknowledged, so that it is delivered again. */
  drop({ index }: Pick<Task, 'index'>, failure?: ConsumerFailure): void {
    const input = this.inputs.get(index);
    this.inputs.delete(index);
    input?.claim.release(false, failure);
  }

  dropAll(): void {
    for (const index of this.inputs.keys()) this.drop({ index });
  }
}
