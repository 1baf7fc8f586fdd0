import { Client } from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import { postgreSql } from './brokers.js';
import { bodyOf, Consumers, ids } from './consumers.js';
import { testGuarantees } from './guarantees.js';

const { url, queue } = testGuarantees(postgreSql);

it('a paused consumer has no open statement or transaction that a timeout of the server could end', async () => {
  const client = new Client(url());
  await client.connect();
  onTestFinished(() => client.end());
  await queue().publish(ids(5_000).map(bodyOf));
  const consumer = await new Consumers().start(postgreSql.program, { BROKER_URL: url() });
  await consumer.reaches(() => consumer.asked > 0);
  const busy = `SELECT query FROM pg_stat_activity
    WHERE backend_type = 'client backend' AND state <> 'idle' AND pid <> pg_backend_pid()`;
  await expect.poll(async () => (await client.query(busy)).rows).toEqual([]);
  consumer.signal('SIGTERM');
  consumer.allow(Number.POSITIVE_INFINITY);
  expect(await consumer.ended).toEqual({ code: 143, stdout: '', stderr: '' });
});

it('with an offset: a run after kill -9 continues at the first row that is not saved', async () => {
  const consumers = new Consumers();
  const startOne = (saves: number) => consumers.start('offset.js', { BROKER_URL: url() }, saves);
  // Row 30 fails long before its turn, and must not move the offset.
  await queue().publish(ids(130).map((id) => (id === 30 ? 'no JSON' : bodyOf(id))));
  const first = await startOne(20);
  await first.reaches(() => first.asked > 20 && consumers.executions().includes(31));
  first.signal('SIGKILL');
  await first.ended;

  const second = await startOne(Number.POSITIVE_INFINITY);
  expect(await second.ended).toEqual({ code: 0, stdout: '', stderr: 'row 30 has failed\n' });
  expect([...consumers.saved.keys()]).toEqual(ids(130).filter((id) => id !== 30));
  expect(second.asked).toBe(109);
});
