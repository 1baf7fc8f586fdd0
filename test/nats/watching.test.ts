import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { context, propagation, trace as tracing } from '@opentelemetry/api';
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node';
import { type DeadLetter, drainOnSignals, type LogLine } from 'rearguard';
import { natsPool, openNatsPool, serveWorkers } from 'rearguard/nats';
import { instrument } from 'rearguard/otel';
import { report, trace } from 'rearguard/report';
import { showProgress } from 'rearguard/terminal';
import { filter, firstValueFrom, type Observable } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startNatsServer } from '../../scripts/nats-server.mjs';
import { all, anyWorker, fixture } from '../support/mission.js';
import { natsServer } from '../support/nats/server.js';
import { temporaryFolder } from '../support/programs.js';

const server = natsServer();
let pools = 0;

/** Starts the host `one`, and returns the options of its controllers. */
function served(options: object = {}, connection = server().url) {
  const common = { connection, name: `watched-${++pools}`, logs: 'capture' as const };
  const host = serveWorkers({ ...common, worker: anyWorker, host: 'one', size: 1, ...options });
  onTestFinished(() => host.terminate());
  return common;
}

function linesOf({ logs$ }: { logs$: Observable<LogLine> }): LogLine[] {
  const lines: LogLine[] = [];
  logs$.subscribe((line) => lines.push(line));
  return lines;
}

const print = (text: string, next?: object) => ({ do: 'print', text, next });
const texts = (lines: readonly LogLine[] = []): string[] => lines.map(({ host, text }) => `${host}: ${text}`);

describe('lines of hosts', () => {
  it.each(['thread', 'process'])(
    'stay with the attempt that failed in a %s, even without a line break',
    async (isolation) => {
      const turns = [
        print('a\nthrows', { do: 'throw' }),
        print('exits', { do: 'exit', code: 3 }),
        print('last', { do: 'exit', code: 3 }),
      ];
      const letters: DeadLetter<unknown>[] = [];
      const pool$ = natsPool<unknown, unknown>({
        ...served({ isolation }),
        scheduler: [{ do: 'inTurn', turns }],
        retry: { attempts: 2 },
        maxAttempts: 2,
        deadLetters: { next: (letter) => letters.push(letter) },
      });
      const lines = linesOf(pool$);
      await all(pool$);
      const expected = [['one: a', 'one: throws'], ['one: exits'], ['one: last']];
      expect(letters[0]?.history.map(({ logs }) => texts(logs))).toEqual(expected);
      expect(texts(lines)).toEqual(expected.flat());
    },
  );

  it('go only to the controller of their task, and only if it asks', async () => {
    const common = served({ concurrency: 3 });
    const open = (logs: 'capture' | undefined) => openNatsPool<unknown, unknown>({ ...common, logs });
    const [first, second, deaf] = [open('capture'), open('capture'), open(undefined)];
    const lines = [first, second, deaf].map(linesOf);
    // All three tasks have the same id, in the same worker.
    first.run(print('first\n', { do: 'untilAborted' })).catch(() => undefined);
    await firstValueFrom(first.logs$);
    await Promise.all([second.run(print('second\n')), deaf.run(print('third\n'))]);
    await Promise.all([first.terminate(), second.close(), deaf.close()]);
    expect(lines.map(texts)).toEqual([['one: first'], ['one: second'], []]);
  });

  it('are cut if they are larger than max_payload', async () => {
    const small = await startNatsServer({ config: 'max_payload: 4096' });
    onTestFinished(small.close);
    const scheduler = [print(`${'😀'.repeat(5_000)}\nshort\n`)];
    const pool$ = natsPool<unknown, unknown>({ ...served({}, small.url), scheduler });
    const lines = linesOf(pool$);
    await all(pool$);
    expect(texts(lines)).toEqual([expect.stringMatching(/^one: 😀{500,}… \[cut: .*\]$/u), 'one: short']);
  });

  it('take no storage, and each is either sent or counted as dropped', async () => {
    const scheduler = [print(`${'x'.repeat(9_999)}\n`.repeat(300))];
    const pool$ = natsPool<unknown, unknown>({ ...served(), scheduler, storageBytes: 2 ** 17 });
    const lines = linesOf(pool$);
    await all(pool$);
    expect(lines.at(-1)?.text).toBe(
      `rearguard: the workers print too fast; lines that were not sent: ${301 - lines.length}`,
    );
    expect(lines.length).toBeLessThan(110);
  });
});

it('the report, the trace, the status and the progress know the host', async () => {
  const [page, events] = [join(temporaryFolder(), 'run.html'), join(temporaryFolder(), 'run.json')];
  const scheduler = [{ do: 'echo' }, print('last words', { do: 'throw' })];
  const pool$ = natsPool<unknown, unknown>({ ...served(), scheduler, deadLetters: { next: () => undefined } });
  report(pool$, page);
  trace(pool$, events);
  const summary = new Promise((resolve) => {
    showProgress(pool$, { screen: { write: (text) => text.startsWith('!') && resolve(text) } });
  });
  pool$.pause();
  const ended = all(pool$);
  expect(String(await firstValueFrom(pool$.status$.pipe(filter(({ workers }) => workers.length > 0))))).toContain(
    '1 host ',
  );
  pool$.resume();
  await ended;
  expect(await summary).toMatch(/2 tasks in .* 1 failed/);
  expect(JSON.parse(/id="run">(.*?)<\/script>/.exec(readFileSync(page, 'utf8'))?.[1] ?? '')).toMatchObject({
    done: 1,
    bars: [{ host: 'one' }, { host: 'one' }],
    failures: [{ host: 'one', printed: ['last words'] }],
  });
  expect(readFileSync(events, 'utf8').match(/"host":"one"/g)).toHaveLength(2);
});

it('a signal ends a stored run, and each task is either done or given up', async () => {
  onTestFinished(() => {
    process.exitCode = undefined;
  });
  const scheduler = Array.from({ length: 10 }, (_, value) => ({ do: 'echo', value }));
  const pool$ = natsPool<unknown, unknown>({ ...served(), scheduler, resultCapacity: 2 });
  drainOnSignals(pool$, { signals: ['SIGWINCH'] });
  const done: unknown[] = [];
  const error = await pool$
    .forEach((value) => {
      if (done.push({ do: 'echo', value }) === 1) process.emit('SIGWINCH');
    })
    .catch((thrown) => thrown);
  expect(error.name).toBe('PoolClosedError');
  expect([...done, ...error.givenUp].sort((a, b) => a.value - b.value)).toEqual(scheduler);
});

it('a span names its host, and is the parent of those that the solver makes there', async () => {
  const exporter = new InMemorySpanExporter();
  new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
  onTestFinished(() => {
    for (const api of [tracing, context, propagation]) api.disable();
  });
  const pool$ = natsPool<string, unknown>({ ...served({ worker: fixture('traced.worker.mjs') }), scheduler: ['make'] });
  instrument(pool$);
  const results = await all(pool$);
  const [span] = exporter.getFinishedSpans();
  expect(results).toEqual([{ traceId: span?.spanContext().traceId, parentId: span?.spanContext().spanId }]);
  expect(span?.attributes['rearguard.host.name']).toBe('one');
});
