import { describeThrown } from '../../../base/errors/describe-thrown.js';
import { encodeError } from '../../../base/wire/encode-error.js';
import type { EncodedError } from '../../../base/wire/worker-frames.js';
import type { Ending } from '../../../pool/extension.js';
import type { RemoteCrew } from '../controller/remote-crew.js';
import { ConnectionError, ReplacedError, RunDeletedError, StorageFullError } from '../nats-errors.js';
import type { Lead } from './leader-election.js';
import type { RunLeader } from './run-leader.js';
import type { RunStore } from './run-store.js';

/** How long the server may take for the last record and the deletion. After that they are left to the next controller. */
const CLEAN_UP_MS = 10_000;
/** How long the last record waits for room on a full server. */
const ROOM_MS = 1_000;
/** Waiting controllers get so many of these pauses to read how the run has ended. */
const PAUSES = 100;
const PAUSE_MS = 10;

export interface RunEnd {
  readonly store: RunStore;
  readonly crew: RemoteCrew;
  readonly leader: RunLeader;
  readonly lead: Lead;
  readonly ending: Ending;
  /** What went wrong with the server, the lead or the streams. */
  readonly fault: Ending;
  /** The connection is gone for good. */
  readonly isCutOff: boolean;
  readonly isKept: boolean;
}

/**
 * Takes leave of the hosts, and either frees the lead for the next controller, or records how the run has ended and
 * deletes its streams. Returns what gives up waiting for the server.
 */
export function endRun(
  { store, crew, leader, lead, ending, fault, isCutOff, isKept }: RunEnd,
  done: () => void,
): () => void {
  const error = fault?.error;
  const pending = new Set(['hosts', 'server']);
  const finish = (part: string) => (): void => {
    if (pending.delete(part) && pending.size === 0) done();
  };
  const stored = finish('server');
  const deleteWhenRead = (pauses: number): void => {
    if (pauses === 0 || leader.lease.standbys.size === 0) return store.delete(lead.info.created, stored);
    store.info(store.state, (info) =>
      store.timers.after(PAUSE_MS, () => deleteWhenRead(info?.readers ? pauses - 1 : 0)),
    );
  };
  const endWithoutRecord = (): void => {
    leader.resign({});
    if (isKept) stored();
    else deleteWhenRead(0);
  };
  store.timers.after(ROOM_MS, () => leader.lease.isStorageFull && endWithoutRecord());
  store.timers.after(CLEAN_UP_MS, stored);
  if (isCutOff || error instanceof ReplacedError || error instanceof ConnectionError) {
    leader.resign({});
    crew.terminate();
    stored();
  } else if (leader.lease.isDeleted) {
    leader.resign({});
    store.info(store.state, (info) => (info ? stored() : store.results.delete(stored)));
  } else if (error instanceof StorageFullError && leader.lease.isStorageFull) endWithoutRecord();
  else if (isKept) leader.resign({ leaseMs: 0 }, stored);
  else
    leader.resign({ ending: { error: ending && summaryOf(ending.error), input: lead.ledger.input } }, () =>
      deleteWhenRead(PAUSES),
    );
  if (error instanceof RunDeletedError) crew.part({ how: 'deleted', message: error.message }, finish('hosts'));
  else crew.part({ how: isKept ? 'kept' : 'over' }, finish('hosts'));
  return stored;
}

/** The error without what hangs on it, such as a task of any size. */
function summaryOf(error: unknown): EncodedError {
  if (!(error instanceof Error)) return encodeError(describeThrown(error));
  return encodeError(Object.assign(new Error(error.message), { name: error.name, stack: error.stack }));
}
