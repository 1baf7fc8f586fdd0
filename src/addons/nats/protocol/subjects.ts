import type { Broker, BrokerStream } from '../../../base/contract/broker.js';

/** What every host of a pool hears. */
export const allHosts = (pool: string): string => `rg.${pool}.hosts`;
export const oneHost = (pool: string, id: string): string => `rg.${pool}.host.${id}`;

/** What every controller of a pool hears. */
export const allControllers = (pool: string): string => `rg.${pool}.controllers`;
export const oneController = (pool: string, id: string): string => `rg.${pool}.controller.${id}`;

/** What controllers send to one host. */
export const requestsTo = (broker: Broker, pool: string, hostId: string): BrokerStream =>
  broker.stream(`RG_${pool}_REQUESTS`, `rg.${pool}.requests.${hostId}`, `rg.${pool}.requests.*`);

/** What hosts send to one controller that has no stored run. */
export const repliesTo = (broker: Broker, pool: string, controller: string): BrokerStream =>
  broker.stream(`RG_${pool}_REPLIES`, `rg.${pool}.replies.${controller}`, `rg.${pool}.replies.*`);

/** Where controllers tell the leader of a run that they wait for it. */
export const standbys = (pool: string, run: string): string => `rg.${pool}.standby.${run}`;

/** A stream of a run. Names of pools and runs cannot contain `_`, so two runs never share one. */
export const streamOfRun = (broker: Broker, pool: string, run: string, kind: 'results' | 'state'): BrokerStream =>
  broker.stream(`RG_${pool}_${run}_${kind.toUpperCase()}`, `rg.${pool}.${kind}.${run}`);

/** Where controllers tell each other what they have written to the bucket of their shared limits. */
export const limitChanges = (pool: string): string => `rg.${pool}.limits`;

/** A session is one controller with one host, until either gives the other up. */
export interface SessionName {
  /** Empty if the controller stores nothing. */
  readonly runId: string;
  readonly epoch: number;
  readonly hostId: string;
}

export const sessionId = ({ runId, epoch, hostId }: SessionName, serial: number): string =>
  `${runId}.${epoch}.${hostId}.${serial}`;

export function parseSessionId(id: string): SessionName {
  const [runId = '', epoch, hostId = ''] = id.split('.');
  return { runId, epoch: Number(epoch), hostId };
}
