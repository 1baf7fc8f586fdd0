import type { HostStatus, PoolStatus, WorkerStatus } from '../../../base/contract/pool-status.js';
import { about, count, duration, number, perSecond } from '../terminal/format-numbers.js';
import { isPresent } from '../terminal/progress-lines.js';
import { type BoardHistory, MOST_SAMPLES } from './board-history.js';
import { SCRIPT, STYLE } from './page-assets.js';
import { type Content, Html, html } from './safe-html.js';
import { type AnyStatus, isOfHost, lagOf, oldestMsOf } from './status-figures.js';

const MOST_ROWS = 100;
const MOST_SQUARES = 64;

/** The page as one text that needs no other file. */
export function boardPage(status: AnyStatus, history: BoardHistory, name: string | undefined): string {
  const title = [name ?? 'rearguard', isOfHost(status) && status.host].filter(Boolean).join(' on ');
  return html`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<link rel="icon" href="data:,">
<title>${title}</title>
<style>${new Html(STYLE)}</style>
<p id="stale" class="bad" role="alert" hidden>No answer. This is the last state that was seen.</p>
<main><h1>${title}</h1>${isOfHost(status) ? ofHost(status, history) : ofPool(status, history)}</main>
<script>${new Html(SCRIPT)}</script>
</html>
`.text;
}

function ofPool(status: PoolStatus, history: BoardHistory): Content {
  const { phase, workers, etaMs, failed } = status;
  const hasHosts = workers.some(({ host }) => host);
  const letters = history.deadLetters.map(({ task, error, attempts }) => [code(task), code(error), attempts]);
  return [
    summary(
      phase === 'draining' && !status.closing ? 'running' : phase,
      status.paused && 'paused',
      status.storageFull && html`<b class="bad">storage is full</b>`,
      lagOf(status) > 0 && !workers.some(isPresent) && html`<b class="warn">nobody serves this pool</b>`,
      etaMs ? `${about(etaMs)} left` : undefined,
    ),
    html`<ul>${[
      fact('tasks a second', perSecond(history.rate()).slice(0, -2)),
      fact('done', status.done),
      fact('in flight', status.inFlight),
      fact('to do', lagOf(status)),
      hasHosts && fact('oldest task', age(oldestMsOf(status))),
      fact('redeliveries', status.retried, 'warn'),
      fact('dead letters', failed, 'bad'),
    ]}</ul>`,
    chart(history.rates),
    hasHosts ? hostTable(workers, history) : workerTable(workers, history),
    table('Dead letters', ['task', 'error', 'attempts'], letters, failed, 'the latest'),
  ];
}

const ofHost = (status: HostStatus, history: BoardHistory): Content => [
  summary(
    status.phase,
    count(status.controllers, { one: 'controller', many: 'controllers' }),
    count(status.slots, { one: 'slot', many: 'slots' }),
    status.labels.length > 0 && `labels: ${status.labels.join(', ')}`,
  ),
  html`<ul>${[
    fact('tasks a second', perSecond(history.rate()).slice(0, -2)),
    fact('done', status.done - status.failed),
    fact('held', status.held),
    fact('oldest task', age(status.oldestMs)),
    fact('redeliveries', status.redelivered, 'warn'),
    fact('failed attempts', status.failed, 'bad'),
    fact('lost workers', status.lostWorkers, 'bad'),
  ]}</ul>`,
  chart(history.rates),
  workerTable(status.workers, history),
];

function hostTable(all: readonly WorkerStatus[], history: BoardHistory): Content {
  const rows = all
    .toSorted((a, b) => (b.host?.oldestMs ?? 0) - (a.host?.oldestMs ?? 0))
    .slice(0, MOST_ROWS)
    .sort((a, b) => `${a.name}`.localeCompare(`${b.name}`))
    .map(({ id, name, state, tasks, host }) => {
      const live = isPresent({ state }) ? host : undefined;
      const now = [live && squares(live.workers), live && number(live.held), live && age(live.oldestMs)];
      return [name, stateOf(state), host?.labels.join(', '), ...now, number(tasks), perSecond(history.rate(id))];
    });
  const head = ['host', 'state', 'labels', 'workers', 'held', 'oldest task', 'tasks', 'rate'];
  return table('Hosts', head, rows, all.length, 'those with the oldest tasks');
}

function workerTable(all: HostStatus['workers'], history: BoardHistory): Content {
  const rows = all
    .slice(-MOST_ROWS)
    .map(({ id, state, tasks, busyMs }) => [
      id,
      stateOf(state),
      age(busyMs),
      number(tasks),
      perSecond(history.rate(id)),
    ]);
  return table('Workers', ['worker', 'state', 'time at work', 'tasks', 'rate'], rows, all.length, 'the latest');
}

function squares(all: HostStatus['workers']): Content {
  const workers = all.filter(isPresent);
  const shown = workers.slice(0, MOST_SQUARES);
  return [
    shown.map(({ id, state, tasks }) => html`<i class="${state}" title="worker ${id}: ${state}, ${tasks} tasks"></i>`),
    ` ${workers.filter(({ state }) => state === 'busy').length} of ${workers.length} busy`,
  ];
}

function chart(rates: readonly number[]): Html {
  const most = Math.max(0, ...rates);
  const bars = rates.map(
    (rate, i) => `M${MOST_SAMPLES - rates.length + i} 100h.8v-${((100 * rate) / (most || 1)).toFixed(0)}h-.8z`,
  );
  return html`<svg viewBox="0 0 ${MOST_SAMPLES} 100" preserveAspectRatio="none" aria-hidden="true"><path d="${bars}"/></svg>
<p>Tasks a second in the last minute, at most ${perSecond(most)}</p>`;
}

const table = (title: string, head: string[], rows: Content[][], all: number, which: string): Content =>
  rows.length > 0 &&
  html`<h2>${title}</h2>${all > rows.length && html`<p>${rows.length} of ${number(all)}: ${which}</p>`}
<section tabindex="0" aria-label="${title}"><table><tr>${head.map((text) => html`<th>${text}</th>`)}</tr>
${rows.map((cells) => html`<tr>${cells.map((cell) => html`<td>${cell}</td>`)}</tr>\n`)}</table></section>`;

const summary = (...parts: Content[]): Html =>
  html`<p>${parts.filter(Boolean).map((part) => [part, ' · '])}<a href="metrics">metrics</a></p>`;

const fact = (name: string, value: number | string, tone?: 'warn' | 'bad'): Html =>
  html`<li><b class="${value !== 0 && tone}">${typeof value === 'number' ? number(value) : value}</b> ${name}</li>`;

const code = (text: string): Html => html`<code>${text}</code>`;

const stateOf = (state: string): Html => html`<span class="${state}">${state}</span>`;

const age = (ms: number | undefined): string => (ms ? duration(ms) : '–');
