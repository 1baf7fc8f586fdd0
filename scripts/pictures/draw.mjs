// Draws the pictures of runs: docs/images/*.json into *.svg, for light and dark pages. `node scripts/pictures/record.mjs` runs the pool anew.
//   node scripts/pictures/draw.mjs
import { readFileSync, writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { drawAnimation } from './animation.mjs';
import { drawTimeline } from './timeline.mjs';

const FOLDER = new URL('../../docs/images/', import.meta.url);

/** What draws each picture from its events. */
export const PICTURES = {
  run: drawAnimation,
  'slow-consumer': (events) =>
    drawTimeline(events, { title: 'A slow consumer slows down the scheduler', slowFrom: 'l' }),
  'lost-worker': (events) => drawTimeline(events, { title: 'Worker 2 dies, and worker 1 runs its task again' }),
  'lost-host': (events) => drawTimeline(events, { title: 'Host 1 is killed, and host 2 takes over its tasks' }),
};

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  for (const [name, draw] of Object.entries(PICTURES)) {
    const events = JSON.parse(readFileSync(new URL(`${name}.json`, FOLDER), 'utf8'));
    writeFileSync(new URL(`${name}.svg`, FOLDER), draw(events));
  }
  console.log(`${Object.keys(PICTURES).length} pictures drawn into docs/images`);
}
