// The script of the page that rearguard/report writes: see scripts/build.mjs.
import { areaY, axisX, axisY, dot, lineY, plot, rect, rectY, ruleY } from '@observablehq/plot';

const run = JSON.parse(document.getElementById('run').textContent);

const COLORS = { done: 'var(--done)', retried: 'var(--retried)', failed: 'var(--failed)' };
const WORDS = { done: 'done', retried: 'failed and was tried again', failed: 'failed' };

const number = (value) => value.toLocaleString('en', { maximumSignificantDigits: value < 100 ? 3 : 21 });
/** `950`, `1.2M`: for the labels of axes, which have little room. */
const { format: short } = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });
const round = (value, digits) => Number(value.toPrecision(digits));

/** `0.32 ms`, `45 ms`, `2.3 s`, `4 min 10 s`, `3 h 5 min` */
function duration(ms) {
  if (ms < 999.5) return `${round(ms, 2)} ms`;
  if (ms < 59_950) return `${round(ms / 1000, 3)} s`;
  const seconds = Math.round(ms / 1000);
  const minutes = Math.floor(seconds / 60);
  return minutes < 60 ? `${minutes} min ${seconds % 60} s` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

/** Up to this number of attempts, the timeline says it all. */
const FEW = 50;
const ENDED = run.done + run.retried + run.failed;

/** Length of the run, and the unit for its time axis. */
const LENGTH = Math.max(run.ms, 1);
const [UNIT_MS, UNIT] = [
  [1, 'ms', 1_000],
  [1_000, 's', 300_000],
  [60_000, 'min', 300 * 60_000],
  [3_600_000, 'h', Number.POSITIVE_INFINITY],
].find(([, , upTo]) => LENGTH < upTo);
/** Size and margins of the charts below the timeline. */
const CHART = { height: 180, marginLeft: 64, marginRight: 12, marginTop: 10, marginBottom: 26 };
const onHost = (host) => (host ? ` on ${host}` : '');
const time = (ms) => ms / UNIT_MS;
const timeScale = { domain: [0, time(LENGTH)], label: null };
const timeAxis = (width) =>
  axisX({ ticks: Math.max(2, Math.min(10, width / 110)), tickFormat: (at) => `${number(at)} ${UNIT}`, tickSize: 0 });

function timeline(width) {
  const rowHeight = run.lanes > 24 ? 14 : run.lanes > 8 ? 22 : 30;
  const rows = { y1: (d) => d.lane, y2: (d) => d.lane + 1, insetTop: rowHeight / 10, insetBottom: rowHeight / 10 };
  const busy = run.busyByTime.flatMap((row, lane) =>
    row.map((ms, i) => ({
      lane,
      from: time(i * run.bucketMs),
      to: time(Math.min((i + 1) * run.bucketMs, LENGTH)),
      share: Math.min(1, ms / run.bucketMs),
    })),
  );
  // A bar that would be thinner than a pixel is part of the busy time behind it. Failures are always shown.
  const pixel = LENGTH / width;
  const bars = run.bars.filter(({ from, to, end }) => end !== 'done' || to - from > pixel);
  const showsAll = bars.length === ENDED;
  return plot({
    width,
    height: run.lanes * rowHeight + 30,
    marginLeft: 64,
    marginRight: 12,
    marginTop: 4,
    marginBottom: 26,
    x: timeScale,
    y: { domain: [run.lanes, 0], label: null },
    marks: [
      timeAxis(width),
      axisY(
        busy.length === 0
          ? []
          : run.busyByTime.map((_, lane) => lane).filter((lane) => run.lanes <= 40 || lane % 5 === 0),
        { tickSize: 0, tickFormat: (lane) => `worker ${lane + 1}`, dy: rowHeight / 2 },
      ),
      showsAll
        ? null
        : rect(
            busy.filter(({ share }) => share > 0),
            {
              ...rows,
              x1: 'from',
              x2: 'to',
              fill: COLORS.done,
              // Tiny tasks keep a worker busy for a small share of the time, and must be seen as well.
              fillOpacity: (d) => 0.35 + 0.4 * d.share,
            },
          ),
      rect(bars, {
        ...rows,
        x1: (d) => time(d.from),
        x2: (d) => time(Math.max(d.to, d.from + 2 * pixel)),
        fill: (d) => COLORS[d.end],
        stroke: 'var(--paper)',
        strokeWidth: 0.5,
        title: (d) => `${d.task}\n${duration(d.to - d.from)}, ${WORDS[d.end]}${onHost(d.host)}`,
        tip: true,
      }),
      rect(run.losses, {
        ...rows,
        x1: (d) => time(d.from),
        x2: (d) => time(d.at),
        fill: COLORS.failed,
        fillOpacity: 0.35,
      }),
      dot(run.losses, {
        x: (d) => time(d.at),
        y: (d) => d.lane + 0.5,
        symbol: 'times',
        stroke: 'var(--failed)',
        strokeWidth: 2.5,
        r: 5,
        title: (d) => `worker lost after ${duration(d.at)}: it ${d.reason}`,
        tip: true,
      }),
    ],
  });
}

function throughput(width) {
  // A point for every six pixels, and for every five tasks if there are few.
  const size = Math.ceil(run.doneByTime.length / Math.min(width / 6, ENDED / 5));
  const points = [];
  for (let i = 0; i < run.doneByTime.length; i += size) {
    const from = i * run.bucketMs;
    const to = Math.min((i + size) * run.bucketMs, LENGTH);
    const perSecond = (series) =>
      (series.slice(i, i + size).reduce((a, b) => a + b, 0) * 1000) / Math.max(to - from, 1);
    points.push({ at: time((from + to) / 2), done: perSecond(run.doneByTime), failed: perSecond(run.failedByTime) });
  }
  const hasFailures = run.failed + run.retried > 0;
  return plot({
    width,
    ...CHART,
    x: timeScale,
    y: {
      label: null,
      nice: true,
      domain: [0, Math.max(1, ...points.map(({ done, failed }) => Math.max(done, failed)))],
    },
    marks: [
      timeAxis(width),
      axisY({ ticks: 4, tickFormat: (value) => `${short(value)}/s`, tickSize: 0 }),
      ruleY([0], { stroke: 'var(--line)' }),
      areaY(points, { x: 'at', y: 'done', fill: COLORS.done, fillOpacity: 0.2, curve: 'step' }),
      lineY(points, {
        x: 'at',
        y: 'done',
        stroke: COLORS.done,
        strokeWidth: 1.5,
        curve: 'step',
        title: (d) =>
          `${number(round(d.done, 3))} done per second${d.failed > 0 ? `\n${number(round(d.failed, 3))} failed per second` : ''}`,
        tip: 'x',
      }),
      hasFailures
        ? lineY(points, { x: 'at', y: 'failed', stroke: COLORS.failed, strokeWidth: 1.5, curve: 'step' })
        : null,
    ],
  });
}

function histogram(width) {
  const bars = run.durations.map(([step, many]) => ({ from: 2 ** (step / 4), to: 2 ** ((step + 1) / 4), many }));
  return plot({
    width,
    ...CHART,
    x: { type: 'log', domain: [bars[0].from / 1.2, bars.at(-1).to * 1.2], label: null },
    y: { label: null, nice: true },
    marks: [
      axisX({
        ticks: Math.max(2, Math.min(8, width / 100)),
        tickFormat: (ms) => (Math.log10(ms) % 1 === 0 ? duration(ms) : ''),
        tickSize: 0,
      }),
      axisY({ ticks: 4, tickFormat: (value) => (Number.isInteger(value) ? short(value) : ''), tickSize: 0 }),
      ruleY([0], { stroke: 'var(--line)' }),
      rectY(bars, {
        x1: 'from',
        x2: 'to',
        y: 'many',
        fill: COLORS.done,
        inset: 0.5,
        title: ({ from, to, many }) =>
          `${duration(from)} to ${duration(to)}\n${number(many)} attempts, ${round((many / ENDED) * 100, 2)} %`,
        tip: 'x',
      }),
    ],
  });
}

function element(name, className, ...children) {
  const made = document.createElement(name);
  if (className) made.className = className;
  made.append(...children);
  return made;
}

const charts = [];
function chart(title, note, draw) {
  const figure = element('figure');
  charts.push(() => {
    const drawing = draw(figure.clientWidth);
    // For a screen reader it is one picture. The labels of its parts would only say "rect" or "line".
    for (const part of drawing.querySelectorAll('[aria-label]')) part.removeAttribute('aria-label');
    drawing.setAttribute('role', 'img');
    drawing.setAttribute('aria-label', `Chart: ${title}`);
    figure.replaceChildren(drawing);
  });
  return element('section', '', element('h2', '', title), element('p', 'note', note), figure);
}

function table(title, note, columns, rows) {
  const cells = (kind, values) => element('tr', '', ...values.map((value) => element(kind, '', value)));
  const body = element('tbody', '', ...rows.map((row) => cells('td', row)));
  const whole = element('table', '', element('thead', '', cells('th', columns)), body);
  return element('section', '', element('h2', '', title), element('p', 'note', note), element('div', 'scroll', whole));
}

const facts = [
  [number(run.done), run.done === 1 ? 'task done' : 'tasks done', 'done'],
  run.failed > 0 && [number(run.failed), 'failed', 'failed'],
  run.cancelled > 0 && [number(run.cancelled), 'cancelled', ''],
  run.retried > 0 && [number(run.retried), run.retried === 1 ? 'attempt repeated' : 'attempts repeated', 'retried'],
  run.lost > 0 && [number(run.lost), run.lost === 1 ? 'worker lost' : 'workers lost', 'failed'],
  [duration(run.ms), 'from start to end', ''],
  [`${number(round((run.done * 1000) / LENGTH, 3))}/s`, 'tasks done', ''],
].filter(Boolean);

const ENDS = { stopped: '', failed: ' The run ended with an error.', running: ' The pool was still open.' };

const sections = [
  element('h1', '', 'Report of a run'),
  element('p', 'note', `Began ${new Date(run.beganAt).toLocaleString()}.${ENDS[run.phase] ?? ''}`),
  element('ul', 'facts', ...facts.map(([value, what, kind]) => element('li', kind, element('b', '', value), what))),
];
if (run.lanes > 0) {
  sections.push(
    chart(
      'What the workers did',
      `A bar is an attempt of a task, a cross a lost worker.${ENDED > FEW ? ' Where tasks are too short for bars, the colour is stronger the busier the worker was.' : ''}`,
      timeline,
    ),
  );
  if (ENDED > FEW) {
    const note =
      run.failed + run.retried > 0 ? 'The red line shows failed attempts.' : 'Tasks that were done over time.';
    sections.push(
      chart('Tasks per second', note, throughput),
      chart('How long attempts took', 'The scale of the time is logarithmic.', histogram),
    );
  }
  sections.push(
    table(
      'Slowest',
      'The attempts that took longest.',
      ['Time', 'Worker', 'Began after', 'Task'],
      run.slowest.map(({ lane, from, to, task, host }) => [
        duration(to - from),
        `${lane + 1}${onHost(host)}`,
        duration(from),
        element('code', '', task),
      ]),
    ),
  );
}
if (run.lanes === 0) {
  sections.push(element('p', '', run.cancelled + run.lost > 0 ? 'No task has ended.' : 'No task ran.'));
}
if (run.failures.length > 0) {
  const note =
    run.failed > run.failures.length
      ? `The first ${run.failures.length} of ${number(run.failed)}.`
      : 'Each with what its last attempt printed at its end.';
  sections.push(
    table(
      'Failed',
      note,
      ['Task', 'Error', 'Attempts', 'Time'],
      run.failures.map(({ task, error, attempts, ms, printed, host }) => [
        element('code', '', task),
        element('div', '', error, ...(printed.length > 0 ? [element('pre', '', printed.join('\n'))] : [])),
        `${attempts}`,
        duration(ms) + onHost(host),
      ]),
    ),
  );
}
const main = element('main', '', ...sections);
document.body.append(main);

let drawnWidth = 0;
new ResizeObserver(() => {
  // A page that is not shown yet has no room for charts.
  if (main.clientWidth === drawnWidth || main.clientWidth < 200) return;
  drawnWidth = main.clientWidth;
  for (const draw of charts) draw();
}).observe(main);
