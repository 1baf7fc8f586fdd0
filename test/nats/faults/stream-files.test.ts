// What a server can leave behind if one controller creates a stream while another one deletes it.
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { natsPool } from 'rearguard/nats';
import { take } from 'rxjs';
import { expect, it } from 'vitest';
import { until } from '../../support/mission.js';
import { hosted, numbers, resultsOf } from '../../support/nats/hosted.js';
import { operator } from '../../support/nats/operator.js';
import { natsServer } from '../../support/nats/server.js';

const ALL = numbers(20);
const run = { scheduler: ALL, ordered: true };

const server = natsServer();
const folderOf = (stream: string): string => join(server().folder, 'store/jetstream/$G/streams', stream);

it('a new run does not go on from the files of a deleted one', async () => {
  const { pool } = hosted(server().url);
  const { streams } = await operator(server().url);
  const kept$ = natsPool({ ...pool, ...run, whenLeft: 'keep', stopTimeout: 200 });
  await resultsOf(kept$.pipe(take(3)));
  await until(kept$.status$, ({ phase }) => phase === 'stopped');
  const [state, copy] = [`RG_${pool.name}_main_STATE`, join(server().folder, 'copy')];
  cpSync(folderOf(state), copy, { recursive: true });
  await streams.delete(state);
  cpSync(copy, folderOf(state), { recursive: true });
  expect(await resultsOf(natsPool({ ...pool, ...run }))).toEqual(ALL);
});
