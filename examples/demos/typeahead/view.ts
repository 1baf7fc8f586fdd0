import type { PoolStatus } from 'rearguard';
import { byId, element, setText } from '../shared/element.js';
import { type Match, type Search, SHARD_COUNT } from './search.js';

export const input = byId<HTMLInputElement>('query');
const progress = byId<HTMLProgressElement>('progress');
const status = byId('status');
const list = byId('matches');
const countries = new Intl.DisplayNames('en', { type: 'region' });

export function render(search: Search | Error | null): void {
  if (search === null || search instanceof Error) {
    setText(status, search ? `The search failed: ${search.message}` : 'Type the name of a city');
    progress.value = 0;
    list.replaceChildren();
    return;
  }

  const { matches, shardsDone } = search;
  const isDone = shardsDone === SHARD_COUNT;
  const summary = matches[0] ? `Best match: ${matches[0].item.name}` : 'No matches';
  setText(status, isDone ? summary : 'Searching…');
  progress.value = shardsDone / SHARD_COUNT;
  // The previous matches stay until there are new ones, so that the list does not flicker.
  if (isDone || matches.length > 0) list.replaceChildren(...matches.map(row));
}

export function renderPoolStatus({ workers, done, cancelled }: PoolStatus): void {
  setText(
    byId('pool'),
    `Workers: ${workers.map(({ state }) => state).join(', ')}. Tasks: ${done} done, ${cancelled} cancelled.`,
  );
}

function row(match: Match): HTMLElement {
  const { region, country } = match.item;
  const place = [region, countries.of(country)].filter(Boolean).join(', ');
  return element('li', '', element('span', '', ...highlight(match)), element('span', 'region', place));
}

function* highlight({ item: { name }, matches }: Match): Generator<string | Node> {
  let position = 0;
  for (const [first, last] of matches?.[0]?.indices ?? []) {
    yield name.slice(position, first);
    position = last + 1;
    yield element('mark', '', name.slice(first, position));
  }
  yield name.slice(position);
}
