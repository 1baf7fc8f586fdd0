import { join } from 'node:path';
import { createPool, type WorkerSource } from 'rearguard';
import { expect, onTestFinished, test } from 'vitest';
import { withCommand } from '../../support/command.js';
import { newProject, ROOT, runExample, start } from '../../support/programs.js';
import { startRedis } from '../../support/redis-server.mjs';

async function redisUrl(): Promise<string> {
  const redis = await startRedis();
  onTestFinished(() => redis.close());
  return `redis://127.0.0.1:${redis.port}`;
}

test('the program with BullMQ and the one with rearguard print the same', async () => {
  const program = 'examples/migration/bullmq/before/main.js';
  const before = await start('env', [`REDIS_URL=${await redisUrl()}`, process.execPath, program]).ended;
  expect(before).toEqual({ code: 0, stdout: '832040\n', stderr: '' });
  expect(await runExample('examples/migration/bullmq/after/main.js')).toEqual(before);
  const home = newProject(join(ROOT, 'examples/migration/bullmq/after'));
  expect(await start('sh', ['command.sh'], home, { PATH: withCommand().PATH as string }).ended).toEqual(before);
});

test('a Map arrives unchanged', async () => {
  const data = { ages: new Map([['Ada', 36]]) };
  const file: WorkerSource<typeof data, typeof data> = new URL(
    '../../fixtures/migration/echo.worker.mjs',
    import.meta.url,
  );
  await using pool = createPool(file, { size: 1 });
  expect(await pool.run(data)).toEqual(data);
});
