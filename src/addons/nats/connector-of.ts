import type { Connector } from '../../base/contract/broker.js';
import { natsConnector } from './broker/nats-connector.js';
import type { NatsConnect } from './options/nats-options.js';

/** Returns the way to a real server, or to that of `inlineNats`. */
export const connectorOf = (given: NatsConnect): Connector =>
  typeof given === 'object' && 'connector' in given ? given.connector : natsConnector(given);
