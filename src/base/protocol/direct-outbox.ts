import { DEVELOPMENT } from '#development';
import { toTransfer, unwrapTransfer } from '../interop/transfer-descriptor.js';
import { encodeWith, type Serializer } from '../serialization/serializer.js';
import { cloneError, discard, pack } from '../serialization/structured-clone.js';
import type { TransferList } from '../types/transfer-list.js';
import type { Attempt, Outbox, OutboxEnv } from './codec-types.js';
import type { WorkerInit } from './handshake.js';
import type { OutcomesFrame, UpFrame } from './worker-frames.js';

/**
 * Creates the outbox of a Web Worker, which posts each outcome immediately. So a result is cloned when it is returned, fails
 * alone if it cannot be cloned, and never waits for the next task.
 */
export function createOutbox(init: WorkerInit, env: OutboxEnv, _shared: unknown, serializer?: Serializer): Outbox {
  /** The main thread fills in the omitted fields. */
  function post(frame: Partial<UpFrame>, transferred?: TransferList): void {
    env.post(pack(frame, transferred), transferred);
  }

  function postResult(root: string, result: unknown, frameOf: (value: unknown) => Partial<UpFrame>): void {
    const { value: given, list, isEncoded } = unwrapTransfer(result) ?? { value: result };
    outbox.isWriting = true;
    try {
      const value = isEncoded ? given : encodeWith(serializer, given);
      if (DEVELOPMENT) init.cloneWarning?.check('result', value, list);
      post(frameOf(value), toTransfer(list));
    } catch (thrown) {
      discard(list);
      throw cloneError(root, given, thrown);
    } finally {
      outbox.isWriting = false;
    }
  }

  const outcome = ({ lease, startedAt, children }: Attempt, value?: unknown): Partial<OutcomesFrame> => ({
    leases: lease,
    values: [value],
    runTime: env.now() - startedAt,
    ...(children && { children: [[0, children]] }),
  });

  const outbox: Outbox = {
    isWriting: false,
    result(task, result) {
      postResult('result', result, (value) => outcome(task, value));
      return env.now();
    },
    end(task) {
      post({ ...outcome(task), ended: [0] });
      return env.now();
    },
    failure(task, error) {
      post({ ...outcome(task, error), children: undefined, failed: [0] });
      discard(error);
      return env.now();
    },
    part(lease, index, result) {
      postResult(`result ${index}`, result, (value) => ({ type: 'parts', runs: [[lease, index, [value]]] }));
    },
    progress: (lease, value) => post({ type: 'progress', lease, value }),
  };
  return outbox;
}
