// An error that no subscriber can receive sets the exit code, unless the pipeline ends with another error. RxJS does not
// say why a subscriber has left, so a stage watches the subscribers after it, to tell a failed save from `take`.

import { warn, warnAndFail } from '#platform';
import { SERVER } from '#server';
import type { ChainSubscriber, InletOwner } from './types.js';

/** A global symbol, because stages may come from different copies of the package. */
const HAS_ERROR: unique symbol = /* @__PURE__ */ Symbol.for('rearguard.hasError');

type Watched = ChainSubscriber & { [HAS_ERROR]?: boolean };

/** Makes each subscriber remember that it has received an error. Several chains may share a subscriber. */
export function watchErrors(chain: readonly Watched[]): void {
  for (const subscriber of chain) {
    if (HAS_ERROR in subscriber) continue;
    const { error } = subscriber;
    subscriber[HAS_ERROR] = false;
    subscriber.error = (thrown) => {
      subscriber[HAS_ERROR] ||= !subscriber.closed;
      error.call(subscriber, thrown);
    };
  }
}

/** Whether the program has received an error from this stage or a later step, or is about to. */
export function endsWithError(stage: InletOwner | undefined): boolean {
  if (stage?.hasFailed) return true;
  const connection = stage?.outlet?.latestConnection;
  if (!connection) return false;
  return connection.chain.some((subscriber: Watched) => subscriber[HAS_ERROR]) || endsWithError(connection.inlet);
}

/** Warns of an error that nobody hears. A program that gets another error from this pipeline decides its exit code. */
export function reportUnheard(stage: InletOwner | undefined, code: string, message: string): void {
  if (SERVER && !endsWithError(stage)) warnAndFail(code, message);
  else warn(code, message);
}
