import { expect, it } from 'vitest';
import { postgreSql } from './brokers.js';
import { bodyOf, Consumers, ids } from './consumers.js';
import { testGuarantees } from './guarantees.js';

const { url, queue } = testGuarantees(postgreSql);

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
