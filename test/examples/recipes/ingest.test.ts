// The recipe ingest.ts, run as a program against a real HTTP server: whatever goes wrong in one
// run, the database has every good row after the next.
import { EventEmitter, once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type OutgoingHttpHeaders, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { availableParallelism } from 'node:os';
import { join, relative } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { ROOT, startExample, temporaryFolder } from '../../support/programs.js';

/** Not a divisor or a multiple of the recipe's batch size, so files and batches overlap. */
const ROWS_PER_FILE = 13;
const BAD = 'a bad row';
/** The limits for which the recipe is written. */
const TOKENS_PER_REQUEST = 2_000;
const TOKENS_PER_SECOND = 20_000;

/** Answers a request, and may call `serve` to do that as a healthy service would. */
type Behaviour = (texts: string[], response: ServerResponse, serve: () => void) => void;

const healthy: Behaviour = (_texts, _response, serve) => serve();
const embeddingOf = (text: string): number[] => [...Buffer.from(text)];
const tokensIn = (texts: string[]): number => texts.reduce((sum, text) => sum + Math.ceil(text.length / 4), 0);

/** A token bucket that gains `perSecond`, up to `capacity`. Returns a function that takes tokens if there are enough. */
function tokenBucket(perSecond: number, capacity = perSecond) {
  let available = perSecond;
  let filledAt = performance.now();
  return (tokens: number): boolean => {
    const now = performance.now();
    available = Math.min(capacity, available + (perSecond * (now - filledAt)) / 1_000);
    filledAt = now;
    if (tokens > available) return false;
    available -= tokens;
    return true;
  };
}

interface JobOptions {
  /** The id of a row that the service refuses, and its text. */
  readonly badId?: string;
  readonly badText?: string;
  /** Pads the other rows to this size. */
  readonly tokensPerRow?: number;
  readonly takeTokens?: (tokens: number) => boolean;
}

/** Creates the input files and starts the service. */
async function newJob(fileCount: number, options: JobOptions = {}) {
  const { badId, badText = BAD, tokensPerRow = 0, takeTokens = tokenBucket(TOKENS_PER_SECOND) } = options;
  const home = temporaryFolder();
  const [input, output] = [join(home, 'input'), join(home, 'rows.db')];
  mkdirSync(input);
  const rows = Array.from({ length: fileCount }, (_, file) => {
    const name = `${String(file).padStart(3, '0')}.txt`;
    const ids = Array.from({ length: ROWS_PER_FILE }, (_, index) => `${name}#${index + 1}`);
    const paragraphs = ids.map((id) => ({
      id,
      text: id === badId ? badText : `text of ${id}`.padEnd(4 * tokensPerRow, '.'),
    }));
    writeFileSync(join(input, name), paragraphs.map(({ text }) => `${text}\n`).join('\n'));
    return paragraphs;
  }).flat();

  let behaviour = healthy;
  const refused = { tooLarge: [] as string[][], overQuota: 0 };
  const server = createServer(async (request, response) => {
    // A job that is killed can leave a request incomplete.
    const texts = (await json(request).catch(() => undefined)) as string[] | undefined;
    if (!texts) return;
    behaviour(texts, response, () => {
      if (tokensIn(texts) > TOKENS_PER_REQUEST) {
        refused.tooLarge.push(texts);
        response.writeHead(413).end('too large');
      } else if (!takeTokens(tokensIn(texts))) {
        refused.overQuota++;
        response.writeHead(429, { 'retry-after': '1' }).end();
      } else if (texts.includes(BAD)) {
        response.writeHead(422).end('unreadable');
      } else {
        response.end(JSON.stringify(texts.map(embeddingOf)));
      }
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

  const start = (during: Behaviour, folder = input) => {
    behaviour = during;
    return startExample('examples/recipes/ingest.ts', url, folder, output);
  };
  const table = (name: 'saved' | 'rejected') => {
    const db = new DatabaseSync(output);
    const found = db.prepare(`SELECT * FROM ${name} ORDER BY id`).all();
    db.close();
    return found;
  };
  const goodRows = rows
    .filter(({ id }) => id !== badId)
    .map((row) => ({ ...row, embedding: JSON.stringify(embeddingOf(row.text)) }))
    .sort((a, b) => (a.id < b.id ? -1 : 1));

  return {
    input,
    start,
    table,
    goodRows,
    refused,
    /** Runs the job with a healthy service, checks that it completes the database, and returns its stderr. */
    async rerun(folder = input) {
      const missing = rows.length - table('saved').length - table('rejected').length;
      const served: string[] = [];
      const { code, stderr } = await start((texts, _response, serve) => {
        if (!texts.includes(BAD) || texts.length === 1) served.push(...texts);
        serve();
      }, folder).ended;
      expect(code, stderr).toBe(badId ? 1 : 0);
      expect(table('saved')).toEqual(goodRows);
      expect(table('rejected')).toEqual(badId ? [{ id: badId, text: BAD, reason: 'unreadable' }] : []);
      expect(served, 'only the missing rows are posted').toHaveLength(missing);
      return stderr;
    },
  };
}

/** Serves some requests, and holds the later ones until `release` gives it another behaviour. */
function stallingAfter(requests: number) {
  const events = new EventEmitter();
  let count = 0;
  let released: Behaviour | undefined;
  const behaviour: Behaviour = (...request) => {
    if (released) released(...request);
    else if (++count <= requests) healthy(...request);
    else events.once('release', () => released?.(...request)).emit('stalled');
  };
  return {
    behaviour,
    stalled: once(events, 'stalled'),
    release(next: Behaviour) {
      released = next;
      events.emit('release');
    },
  };
}

test('a flaky, rate-limited service gets every row, and a bad row is set aside and counts as handled', async () => {
  const job = await newJob(6, { badId: '001.txt#3' });
  let requests = 0;
  let singles = 0;
  const { code, stderr } = await job.start((texts, response, serve) => {
    requests++;
    if (requests === 1) response.destroy();
    else if (requests === 2) response.writeHead(500).end();
    // The quota is less than a batch of single rows, so a retry that began again with the first would never finish.
    else if (texts.length === 1 && ++singles % 8 === 0) response.writeHead(429, { 'retry-after': '1' }).end();
    else serve();
  }).ended;

  expect(code, stderr).toBe(1);
  expect(stderr).toContain('Rows in the table "rejected": 1');
  expect(singles).toBeGreaterThanOrEqual(8);
  expect(stderr).toContain('Set aside 001.txt#3: unreadable');
  expect(job.table('saved')).toEqual(job.goodRows);
  expect(await job.rerun()).toContain('6 from earlier runs');
});

test('the job keeps within both limits on tokens, and sets aside a row that fits in no request', async () => {
  const badText = 'x'.repeat(4 * TOKENS_PER_REQUEST + 1);
  // Unused tokens carry over, so requests that a busy machine delays and then delivers together are not refused.
  const takeTokens = tokenBucket(TOKENS_PER_SECOND, Infinity);
  const job = await newJob(9, { badId: '001.txt#3', badText, tokensPerRow: 1_000, takeTokens });
  const { code, stderr } = await job.start(healthy).ended;

  expect(code, stderr).toBe(1);
  expect(job.refused).toEqual({ tooLarge: [[badText]], overQuota: 0 });
  expect(job.table('saved')).toEqual(job.goodRows);
  expect(job.table('rejected')).toEqual([{ id: '001.txt#3', text: badText, reason: 'too large' }]);
});

test('no batch becomes a dead letter if the quota is lower than the job expects', async () => {
  const takeTokens = tokenBucket(TOKENS_PER_SECOND / 4);
  const job = await newJob(3, { badId: '001.txt#3', tokensPerRow: 300, takeTokens });
  const { stderr } = await job.start(healthy).ended;

  expect(stderr).not.toContain('A batch is left');
  expect(job.table('saved')).toEqual(job.goodRows);
});

test('a refusal uses up no retry, whether Retry-After is seconds, missing, invalid or a past date', async () => {
  const job = await newJob(6);
  const unused = [{ 'retry-after': '1' }, {}, { 'retry-after': 'soon' }, { 'retry-after': new Date(0).toUTCString() }];
  // Each of the four batches gets its own header, once more than the recipe has retries.
  const refusals = new Map<string, OutgoingHttpHeaders[]>();
  const { code, stderr } = await job.start((texts, response, serve) => {
    const key = texts.join();
    if (!refusals.has(key)) refusals.set(key, Array(6).fill(unused.pop()));
    const headers = refusals.get(key)?.pop();
    if (headers) response.writeHead(429, headers).end();
    else serve();
  }).ended;

  expect(code, stderr).toBe(0);
  expect(unused).toEqual([]);
  expect(stderr).toContain('batches: 4 saved, 0 left');
  expect(job.table('saved')).toEqual(job.goodRows);
});

test('a file with a byte order mark, CRLF and extra blank lines gives the same rows', async () => {
  const job = await newJob(1);
  const path = join(job.input, '000.txt');
  writeFileSync(path, `\uFEFF\n\n${readFileSync(path, 'utf8')}`.replaceAll('\n\n', '\r\n \r\n\r\n').trimEnd());
  expect(await job.start(healthy).ended).toMatchObject({ code: 0 });
  expect(job.table('saved')).toEqual(job.goodRows);
});

test.each(['latin1', 'utf16le'] as const)('a file in %s ends each run, until it is converted', async (encoding) => {
  const job = await newJob(1);
  const path = join(job.input, '000.txt');
  const converted = readFileSync(path);
  writeFileSync(path, encoding === 'latin1' ? 'bär' : 'bear', encoding);
  const refusal = { code: 1, stderr: expect.stringContaining('000.txt is not UTF-8 text') };
  expect(await job.start(healthy).ended).toMatchObject(refusal);
  expect(await job.start(healthy).ended).toMatchObject(refusal);
  writeFileSync(path, converted);
  await job.rerun();
});

test('an answer with too few embeddings is not saved, because they could belong to other rows', async () => {
  const job = await newJob(1);
  let requests = 0;
  const { code, stderr } = await job.start((texts, response, serve) => {
    if (++requests === 1) response.end(JSON.stringify(texts.slice(1).map(embeddingOf)));
    else serve();
  }).ended;

  expect(code, stderr).toBe(0);
  expect(job.table('saved')).toEqual(job.goodRows);
});

test('a 503 with Retry-After is a refusal too', async () => {
  const job = await newJob(1);
  let requests = 0;
  const { code, stderr } = await job.start((_texts, response, serve) => {
    // That is once more than the recipe has retries.
    if (++requests <= 6) response.writeHead(503, { 'retry-after': '0.001' }).end();
    else serve();
  }).ended;

  expect(code, stderr).toBe(0);
  expect(job.table('saved')).toEqual(job.goodRows);
});

test('the job gives up on a service that always refuses, and exits with 1', async () => {
  const job = await newJob(1);
  let requests = 0;
  const { code, stderr } = await job.start((_texts, response) => {
    requests++;
    response.writeHead(429, { 'retry-after': '0.001' }).end();
  }).ended;

  expect(code, stderr).toBe(1);
  expect(requests, 'twenty attempts and five retries').toBe(25);
  expect(stderr).toMatch(/A batch is left for the next run: call \d+ of saveWith failed.*: Error: HTTP 429/);
  await job.rerun();
});

test('an outage, even while rows are saved singly, exits with 1 and sets no good row aside', async () => {
  const job = await newJob(6, { badId: '001.txt#3' });
  let isDown = false;
  const { code, stderr } = await job.start((texts, response, serve) => {
    if (!isDown) serve();
    else if (texts.length === 1) response.writeHead(503).end();
    else response.destroy();
    // The outage begins after the first single row.
    isDown ||= texts.length === 1;
  }).ended;

  expect(code, stderr).toBe(1);
  expect(stderr).toContain('A batch is left for the next run');
  expect(stderr).toMatch(/batches: \d saved, [1-4] left/);
  expect(job.table('rejected')).toEqual([]);
  await job.rerun();
});

test('on SIGINT the job saves the files that it has parsed, and exits with 130', async () => {
  // More files than the pool reads ahead, which depends on its number of workers.
  const job = await newJob(20 + 2 * availableParallelism());
  const service = stallingAfter(2);
  const running = job.start(service.behaviour);
  await service.stalled;
  running.signal('SIGINT');
  await running.until('stderr', /draining/);
  service.release(healthy);

  expect(await running.ended).toMatchObject({ code: 130, stderr: expect.stringContaining('Interrupted') });
  const files = job.table('saved').length / ROWS_PER_FILE;
  expect(await job.rerun()).toContain(`${files} from earlier runs`);
});

test('a signal keeps its exit code if a batch becomes a dead letter during the drain', async () => {
  const job = await newJob(3);
  const service = stallingAfter(1);
  const running = job.start(service.behaviour);
  await service.stalled;
  running.signal('SIGTERM');
  service.release((_texts, response) => response.writeHead(503).end());

  expect(await running.ended).toMatchObject({ code: 143, stderr: expect.stringContaining('A batch is left') });
  await job.rerun();
});

test('a job that obeys a long Retry-After still ends at the timeout of its drain', async () => {
  const job = await newJob(3);
  const service = stallingAfter(1);
  const running = job.start(service.behaviour);
  await service.stalled;
  let requests = 0;
  service.release((_texts, response) => {
    requests++;
    response.writeHead(429, { 'retry-after': '3600' }).end();
  });
  running.signal('SIGINT');

  expect(await running.ended).toMatchObject({ code: 130, stderr: expect.stringContaining('not drained within') });
  expect(requests).toBe(1);
  await job.rerun();
});

test('after SIGKILL the next run saves the batches that were in flight or waiting', async () => {
  const job = await newJob(16);
  const service = stallingAfter(3);
  const running = job.start(service.behaviour);
  await service.stalled;
  // An immediate kill would also lose any premature acknowledgements, so this waits for the first line of progress.
  await running.until('stderr', /files?\b/);
  expect(await running.kill('SIGKILL')).toMatchObject({ code: null });
  await job.rerun();
});

test('a killed job resumes however the path of its input is spelled', async () => {
  const job = await newJob(6);
  const service = stallingAfter(1);
  const running = job.start(service.behaviour);
  await service.stalled;
  await running.kill('SIGKILL');

  const path = relative(ROOT, job.input);
  for (const spelling of [path, `./${path}/`]) await job.rerun(spelling);
});
