import type { Dispatcher, Policy } from '../../../pool/extension.js';
import type { RunStore } from './run-store.js';
import type { StateRecord } from './state-record.js';

/**
 * Hands out nothing until the attempts of the controller before no longer count against `rate` and `perKey.rate`. It may
 * have used them up after its last record, until the end of its lease. Stored results are delivered meanwhile.
 */
export function waitOutRates(
  { options, connector, timers }: RunStore,
  dispatcher: Dispatcher,
  previous: StateRecord,
): void {
  const now = connector.timeOfDay();
  const { writtenAt = now, leaseMs } = previous;
  const periodMs = Math.max(options.rate?.perMs ?? 0, options.perKey?.rate?.perMs ?? 0);
  const waitMs = periodMs - Math.max(0, now - writtenAt - leaseMs);
  if (waitMs <= 0) return;
  const policy: Policy = { allowance: () => 0 };
  dispatcher.record({ type: 'policy-added', policy });
  timers.after(waitMs, () => {
    dispatcher.record({ type: 'policy-removed', policy });
    dispatcher.apply({ type: 'woken' });
  });
}
