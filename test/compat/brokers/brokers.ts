// Clients with which the tests inspect each broker, independently of the programs under test.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'amqplib';
import { Redis } from 'ioredis';
import { Client } from 'pg';
import { ROOT } from '../../support/programs.js';
import { startRedis } from '../../support/redis-server.mjs';
import { waitUntil } from '../../support/wait-for.js';
import { type Server, startPostgreSql, startRabbitMq } from './servers.js';

/** A client of a broker that had no messages when it connected. */
export interface Inspector {
  publish(bodies: string[]): Promise<unknown>;
  /** How many messages a new consumer could take now, if leases last `LONG_LEASE_MS`. */
  available(): Promise<number>;
  /** How many messages are not acknowledged. RabbitMQ leaves out those that a consumer holds. */
  unacknowledged(): Promise<number>;
  /** Waits until the broker has noticed that all consumers are gone. */
  whenLeft?(): Promise<unknown>;
  /** The bodies of the messages that were dead-lettered. */
  failed(): Promise<string[]>;
  close(): Promise<unknown>;
}

export interface Broker {
  /** The file that the guide links to. */
  readonly program: string;
  /** Environment variables that the program needs besides the broker's URL. */
  readonly settings?: Record<string, string>;
  /** Whether a draining consumer keeps its waiting messages until it exits. */
  readonly returnsAtExit?: boolean;
  start(): Promise<Server>;
  url(port: number): string;
  inspect(url: string): Promise<Inspector>;
}

export const LONG_LEASE_MS = 3_600_000;

export const rabbitMq = (type: 'classic' | 'quorum'): Broker => ({
  program: 'rabbitmq.ts',
  settings: { QUEUE_TYPE: type },
  returnsAtExit: true,
  start: startRabbitMq,
  url: (port) => `amqp://127.0.0.1:${port}`,
  async inspect(url) {
    const connection = await connect(url);
    const channel = await connection.createConfirmChannel();
    for (const queue of ['texts', 'failed']) await channel.deleteQueue(queue);
    await channel.assertQueue('texts', {
      deadLetterExchange: '',
      deadLetterRoutingKey: 'failed',
      arguments: { 'x-queue-type': type },
    });
    const ready = async () => (await channel.checkQueue('texts')).messageCount;
    return {
      publish(bodies) {
        for (const body of bodies) channel.sendToQueue('texts', Buffer.from(body));
        return channel.waitForConfirms();
      },
      available: ready,
      unacknowledged: ready,
      whenLeft: () => waitUntil(async () => (await channel.checkQueue('texts')).consumerCount === 0),
      async failed() {
        const bodies = [];
        for (let got = await channel.get('failed'); got; got = await channel.get('failed'))
          bodies.push(`${got.content}`);
        channel.nackAll();
        return bodies;
      },
      close: () => connection.close(),
    };
  },
});

export const redis: Broker = {
  program: 'redis.ts',
  start: startRedis as () => Promise<Server>,
  url: (port) => `redis://127.0.0.1:${port}`,
  async inspect(url) {
    const client = new Redis(url);
    await client.flushall();
    /** The first consumer creates the group. */
    async function group(): Promise<{ lag: number; pending: number } | undefined> {
      const [fields] = (await client.xinfo('GROUPS', 'texts')) as unknown[][];
      const field = (name: string) => fields?.[fields.indexOf(name) + 1] as number;
      return fields && { lag: field('lag'), pending: field('pending') };
    }
    return {
      publish: (bodies) => client.pipeline(bodies.map((body) => ['xadd', 'texts', '*', 'json', body])).exec(),
      async available() {
        const known = await group();
        if (!known) return client.xlen('texts');
        return known.lag + (await client.xpending('texts', 'counters', 'IDLE', LONG_LEASE_MS, '-', '+', 1e6)).length;
      },
      async unacknowledged() {
        const known = await group();
        return known ? known.lag + known.pending : client.xlen('texts');
      },
      failed: async () => (await client.xrange('failed', '-', '+')).map(([, fields]) => fields[1] as string),
      close: () => client.quit(),
    };
  },
};

export const postgreSql: Broker = {
  program: 'postgresql.ts',
  start: startPostgreSql,
  url: (port) => `postgres://test@127.0.0.1:${port}/postgres`,
  async inspect(url) {
    const client = new Client(url);
    await client.connect();
    await client.query('DROP SCHEMA public CASCADE; CREATE SCHEMA public');
    await client.query(readFileSync(join(ROOT, 'examples/brokers/texts.sql'), 'utf8'));
    const count = async (condition: string): Promise<number> =>
      (await client.query(`SELECT count(*)::int FROM texts WHERE ${condition}`)).rows[0].count;
    return {
      async publish(bodies) {
        await client.query('INSERT INTO texts (json) SELECT unnest($1::text[])', [bodies]);
        await client.query('ANALYZE texts');
      },
      available: () => count(`state = 'open' AND leased_until < now()`),
      unacknowledged: () => count(`state = 'open'`),
      failed: async () =>
        (await client.query(`SELECT json FROM texts WHERE state = 'failed'`)).rows.map(({ json }) => json),
      close: () => client.end(),
    };
  },
};
