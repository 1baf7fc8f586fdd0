// The script of the page that rearguard/report writes: see scripts/build.mjs.
import { Drawing, logTicks, ticksUpTo } from './drawing.mjs';

const run = JSON.parse(document.getElementById('run').textContent);

const COLORS = { done: 'var(--done)', retried: 'var(--retried)', failed: 'var(--failed)' };
const OUTCOME_LABELS = { done: 'done', retried: 'failed and retried', failed: 'failed' };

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

/** Up to this number of attempts, the timeline is sufficient without further charts. */
const MIN_ATTEMPTS_FOR_CHARTS = 50;
/** Failures that are shown initially. A click shows the others. */
const FIRST_FAILURES = 3;
const sum = (values) => values.reduce((a, b) => a + b, 0);
const ATTEMPT_COUNT = sum(run.durations.map(([, many]) => many));

/** Length of the run, and the unit for its time axis. */
const LENGTH = Math.max(run.ms, 1);
const [UNIT_MS, UNIT] = [
  [1, 'ms', 1_000],
  [1_000, 's', 300_000],
  [60_000, 'min', 300 * 60_000],
  [3_600_000, 'h', Infinity],
].find(([, , upTo]) => LENGTH < upTo);
/** Height of the charts below the timeline, without their margins. */
const HEIGHT = 144;
const counted = (value, one, many) => `${number(value)} ${value === 1 ? one : many}`;

/** Draws the time axis. Returns a function that maps a time to its position. */
function timeAxis(drawing) {
  const x = (ms) => (ms / LENGTH) * drawing.width;
  for (const tick of ticksUpTo(LENGTH / UNIT_MS, Math.min(10, drawing.width / 70))) {
    if (tick * UNIT_MS <= LENGTH) drawing.xTick(x(tick * UNIT_MS), `${number(tick)} ${UNIT}`);
  }
  return x;
}

/** Draws an axis from 0 to at least `max`. Returns a function that maps a value to its position. */
function valueAxis(drawing, max, unit) {
  const ticks = ticksUpTo(Math.max(max, 1), Math.min(4, Math.max(max, 1)));
  const y = (value) => drawing.height * (1 - value / ticks.at(-1));
  for (const tick of ticks) drawing.yTick(y(tick), short(tick) + unit);
  return y;
}

function rowHeight(lanes) {
  if (lanes > 24) return 14;
  return lanes > 8 ? 22 : 30;
}

/** Draws a row for each lane, in three layers: shading for busy time, bars for attempts, and lost workers. */
function timeline(width) {
  const row = rowHeight(run.lanes);
  // Failed tasks have a row of their own, above the workers.
  const first = run.failed > 0 ? 1 : 0;
  const drawing = new Drawing(width, (first + run.lanes) * row);
  const x = timeAxis(drawing);
  const middle = (lane) => (first + lane + 0.5) * row;
  const box = (lane, from, to, minWidth = 0) => {
    const left = Math.min(x(from), drawing.width - minWidth);
    return { x: left, y: middle(lane) - 0.4 * row, width: Math.max(x(to) - left, minWidth), height: 0.8 * row };
  };
  const bucket = (i) => [i * run.bucketMs, Math.min((i + 1) * run.bucketMs, LENGTH)];

  if (first > 0) drawing.yLabel(middle(-1), 'failed');
  for (const [i, many] of run.deadByTime.entries()) {
    const tip = `${counted(many, 'task', 'tasks')} failed after ${duration(i * run.bucketMs)}`;
    if (many > 0) drawing.rect(box(-1, ...bucket(i), 3), { fill: COLORS.failed }, tip);
  }
  // A bar that would be thinner than a pixel is part of the busy time behind it. Failures are always shown, on top.
  const kept = [...run.bars, ...run.failedBars];
  const bars = [
    ...kept.filter(({ from, to, end }) => end === 'done' && x(to - from) > 1),
    ...kept.filter(({ end }) => end === 'retried'),
    ...kept.filter(({ end }) => end === 'failed'),
  ];
  for (const [lane, busy] of run.busyByTime.entries()) {
    // With many lanes, only every fifth has a label.
    if (run.lanes <= 40 || lane % 5 === 0) drawing.yLabel(middle(lane), `slot ${lane + 1}`);
    // If every attempt has a bar, no shading is needed.
    for (const [i, ms] of bars.length < ATTEMPT_COUNT ? busy.entries() : []) {
      // A minimum opacity keeps workers with low utilization visible.
      const strength = 0.35 + 0.4 * Math.min(1, ms / run.bucketMs);
      if (ms > 0) drawing.rect(box(lane, ...bucket(i)), { fill: COLORS.done, 'fill-opacity': strength });
    }
  }
  for (const { lane, workerId, from, to, end, task } of bars) {
    const style = { fill: COLORS[end], stroke: 'var(--paper)', 'stroke-width': 0.5 };
    const tip = `${task}\n${duration(to - from)} on worker ${workerId}, ${OUTCOME_LABELS[end]}`;
    drawing.rect(box(lane, from, to, end === 'done' ? 2 : 3), style, tip);
  }
  for (const { lane, workerId, from, at, reason } of run.losses) {
    drawing.rect(box(lane, from, at), { fill: COLORS.failed, 'fill-opacity': 0.35 });
    drawing.line(`M${x(at) - 5},${middle(lane) - 5}l10,10m0,-10l-10,10`, COLORS.failed, 2.5);
    const cross = { x: x(at) - 5, y: middle(lane) - 5, width: 10, height: 10 };
    drawing.tip(cross, `worker ${workerId} lost after ${duration(at)}: it ${reason}`);
  }
  return drawing;
}

/** Draws the successful and failed attempts per second, in steps of `size` buckets. */
function throughput(width) {
  const drawing = new Drawing(width, HEIGHT);
  // A step for every six pixels, and for every five tasks if there are few.
  const size = Math.ceil(run.doneByTime.length / Math.min(width / 6, ATTEMPT_COUNT / 5));
  const steps = [];
  for (let i = 0; i < run.doneByTime.length; i += size) {
    const from = i * run.bucketMs;
    const to = Math.min((i + size) * run.bucketMs, LENGTH);
    const perSecond = (series) => (sum(series.slice(i, i + size)) * 1000) / Math.max(to - from, 1);
    steps.push({ from, to, done: perSecond(run.doneByTime), failed: perSecond(run.failedByTime) });
  }
  const x = timeAxis(drawing);
  const y = valueAxis(drawing, Math.max(...steps.flatMap(({ done, failed }) => [done, failed])), '/s');
  const path = (kind) => `M0,${y(0)}${steps.map((step) => `V${y(step[kind])}H${x(step.to)}`).join('')}`;
  drawing.add('path', { d: `${path('done')}V${y(0)}`, fill: COLORS.done, 'fill-opacity': 0.2 });
  drawing.line(path('done'), COLORS.done, 1.5);
  if (run.failed + run.retried > 0) drawing.line(path('failed'), COLORS.failed, 1.5);
  for (const { from, to, done, failed } of steps) {
    const bad = failed > 0 ? `\n${number(round(failed, 3))} failed per second` : '';
    const column = { x: x(from), y: 0, width: x(to - from), height: HEIGHT };
    drawing.tip(column, `${number(round(done, 3))} done per second${bad}`);
  }
  return drawing;
}

/** Draws the number of attempts by run time. `run.durations` has four steps for each doubling of the time. */
function histogram(width) {
  const drawing = new Drawing(width, HEIGHT);
  const bars = run.durations.map(([step, many]) => ({ from: 2 ** (step / 4), to: 2 ** ((step + 1) / 4), many }));
  const { ticks, min, max } = logTicks(bars[0].from, bars.at(-1).to, drawing.width / 64);
  const x = (ms) => (Math.log(ms / min) / Math.log(max / min)) * drawing.width;
  // A label such as `2 min 0 s` is shortened to `2 min`.
  for (const ms of ticks) drawing.xTick(x(ms), duration(ms).replace(/ 0 \w+$/, ''));
  const y = valueAxis(drawing, Math.max(...bars.map(({ many }) => many)), '');
  for (const { from, to, many } of bars) {
    const column = { x: x(from), y: 0, width: Math.max(x(to) - x(from) - 1, 1), height: HEIGHT };
    // A minimum height keeps one slow attempt among millions visible.
    const height = Math.max(HEIGHT - y(many), 2);
    drawing.rect({ ...column, y: HEIGHT - height, height }, { fill: COLORS.done });
    const share = `${counted(many, 'attempt', 'attempts')}, ${round((many / ATTEMPT_COUNT) * 100, 2)} %`;
    drawing.tip(column, `${duration(from)} to ${duration(to)}\n${share}`);
  }
  return drawing;
}

function element(name, className, ...children) {
  const node = document.createElement(name);
  if (className) node.className = className;
  node.append(...children);
  return node;
}

const charts = [];
function chart(title, note, draw) {
  const figure = element('figure');
  charts.push(() => draw(figure.clientWidth).showIn(figure, `Chart: ${title}`));
  return element('section', '', element('h2', '', title), element('p', 'note', note), figure);
}

function table(title, note, columns, rows) {
  const cells = (kind, values) => element('tr', '', ...values.map((value) => element(kind, '', value)));
  const body = element('tbody', '', ...rows.map((row) => cells('td', row)));
  const whole = element('table', '', element('thead', '', cells('th', columns)), body);
  return element('section', '', element('h2', '', title), element('p', 'note', note), element('div', 'scroll', whole));
}

function failure({ task, error, location, attempts, ms }) {
  const details = `${counted(attempts, 'attempt', 'attempts')}, ${duration(ms)}`;
  return element(
    'div',
    'failure',
    element('code', '', task),
    element('div', 'error', error),
    element(
      'div',
      'note',
      ...(location ? ['at ', element('code', '', location), ', '] : []),
      element('span', 'whole', details),
    ),
  );
}

/** Lists the failed tasks that were recorded. All but the first few are folded away. */
function failures() {
  const all = run.failures.map(failure);
  const rest = all.splice(FIRST_FAILURES);
  const kept = run.failures.length;
  return element(
    'section',
    '',
    element('h2', '', 'Failed'),
    run.failed > kept ? element('p', 'note', `The first ${kept} of ${number(run.failed)}.`) : '',
    ...all,
    rest.length > 0 ? element('details', '', element('summary', '', `${rest.length} more`), ...rest) : '',
  );
}

const { job, input, earlier } = run;
const totals = [
  [number(run.done), run.done === 1 ? 'task done' : 'tasks done', 'done'],
  run.failed > 0 && [number(run.failed), 'failed', 'failed'],
  run.cancelled > 0 && [number(run.cancelled), 'cancelled', ''],
  run.retried > 0 && [number(run.retried), run.retried === 1 ? 'retry' : 'retries', 'retried'],
  run.lost > 0 && [number(run.lost), run.lost === 1 ? 'worker lost' : 'workers lost', 'failed'],
  run.reused > 0 && [number(run.reused), run.reused === 1 ? 'result reused' : 'results reused', ''],
  earlier?.done > 0 && [number(earlier.done), 'done in earlier runs', ''],
  earlier?.failed > 0 && [number(earlier.failed), 'failed in earlier runs', 'failed'],
  [duration(run.ms), 'elapsed', ''],
  [`${number(round((run.done * 1000) / LENGTH, 3))}/s`, 'throughput', ''],
].filter(Boolean);

const PHASE_NOTES = { stopped: '', failed: ' The run ended with an error.', running: ' The pool was still open.' };

const sections = [
  element('h1', '', job || 'Run report'),
  input ? element('p', 'note', `Tasks from ${input}`) : '',
  element('p', 'note', `Started ${new Date(run.startedAt).toLocaleString()}.${PHASE_NOTES[run.phase] ?? ''}`),
  element('ul', 'facts', ...totals.map(([value, what, kind]) => element('li', kind, element('b', '', value), what))),
];
if (job) document.title = `${job}: run report`;
if (run.failures.length > 0) sections.push(failures());
if (ATTEMPT_COUNT > 0) {
  sections.push(
    chart(
      'Worker timeline',
      `A worker and its replacements share a slot. Each bar is a task attempt, and each cross marks a lost worker.${run.failed + run.retried > 0 ? ' Failed attempts are red, or amber if they were retried.' : ''}${ATTEMPT_COUNT > MIN_ATTEMPTS_FOR_CHARTS ? ' Where tasks are too short to draw, the shading shows worker utilization.' : ''}`,
      timeline,
    ),
  );
  if (ATTEMPT_COUNT > MIN_ATTEMPTS_FOR_CHARTS) {
    const note = run.failed + run.retried > 0 ? 'The red line shows failed attempts.' : 'Completed tasks over time.';
    sections.push(
      chart('Tasks per second', note, throughput),
      chart('Run time distribution', 'Number of attempts by run time, on a logarithmic scale.', histogram),
    );
  }
  sections.push(
    table(
      'Slowest',
      'The attempts with the longest run times.',
      ['Time', 'Slot', 'Worker', 'Start time', 'Task'],
      run.slowest.map(({ lane, workerId, from, to, task }) => [
        duration(to - from),
        `${lane + 1}`,
        `${workerId}`,
        duration(from),
        element('code', '', task),
      ]),
    ),
  );
}
if (ATTEMPT_COUNT === 0) {
  sections.push(element('p', '', run.cancelled + run.lost > 0 ? 'No task finished.' : 'No task ran.'));
}
const main = element('main', '', ...sections);
document.body.append(main);

let drawnWidth = 0;
new ResizeObserver(() => {
  // A hidden page has no width to draw in.
  if (main.clientWidth === drawnWidth || main.clientWidth < 200) return;
  drawnWidth = main.clientWidth;
  for (const draw of charts) draw();
}).observe(main);
