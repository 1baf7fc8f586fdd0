import { Client } from 'pg';
import { mapAsync, pullFrom, solveWith } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { filter, lastValueFrom } from 'rxjs';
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
  const startOne = (saves: number) => consumers.start('offset.ts', { BROKER_URL: url() }, saves);
  // Row 24 fails before its turn, and must not move the offset. Even one worker gets eight rows ahead of a stalled save.
  await queue().publish(ids(130).map((id) => (id === 24 ? 'no JSON' : bodyOf(id))));
  const first = await startOne(20);
  await first.reaches(() => first.asked > 20 && consumers.executions().includes(25));
  first.signal('SIGKILL');
  await first.ended;

  const second = await startOne(Number.POSITIVE_INFINITY);
  expect(await second.ended).toEqual({ code: 1, stdout: '', stderr: 'row 24 has failed\n' });
  expect([...consumers.saved.keys()]).toEqual(ids(130).filter((id) => id !== 24));
  expect(second.asked).toBe(109);
});

it('a row that is written after a failed job survives the rollback of its source, if that was awaited', async () => {
  const client = new Client(url());
  await client.connect();
  onTestFinished(() => client.end());
  await client.query('CREATE TABLE failures (message text)');
  async function* select() {
    await client.query('BEGIN; DECLARE numbers CURSOR FOR SELECT generate_series(1, 100000) AS n');
    try {
      for (;;) yield* (await client.query<{ n: number }>('FETCH 10 FROM numbers')).rows;
    } finally {
      await client.query('CLOSE numbers');
      await client.query('ROLLBACK');
    }
  }
  const rows = select();
  const job$ = pullFrom(rows).pipe(
    filter(({ n }) => n > 1),
    solveWith(inlineWorker(String), { size: 1 }),
    mapAsync(() => Promise.reject(new Error('not saved'))),
  );
  await lastValueFrom(job$)
    .finally(() => rows.return())
    .catch(({ message }) => client.query('INSERT INTO failures VALUES ($1)', [message]));
  // The generator answers only after its cleanup, so the check cannot overtake the rollback.
  await rows.next();
  expect((await client.query('SELECT message FROM failures')).rows).toEqual([{ message: 'not saved' }]);
});
