import '@fontsource-variable/archivo';
import '@fontsource-variable/jetbrains-mono';
import { byId, setText } from '../shared/element.js';
import { listenToGestures } from './gestures.js';
import { Log } from './log.js';
import { MemberList } from './member-list.js';
import { Picture } from './picture.js';
import type { Session } from './session.js';
import type { Point, View } from './tiles.js';

/** The minimum interval between redraws while the view is moving. */
const SETTLE_MS = 120;
const DEEPEST = 2e-14;
const HOME = { re: -0.743644786, im: 0.1318252536, width: 0.0042 };

const canvas = byId<HTMLCanvasElement>('canvas');
const home = (): View => ({ re: HOME.re, im: HOME.im, scale: HOME.width / Math.max(canvas.width, canvas.height) });
const picture = new Picture(canvas, { re: HOME.re, im: HOME.im, scale: 1 });
const members = new MemberList(byId('members'), byId('summary'));
const log = new Log(byId('log'));
let pointer: Point | undefined;
const middle = (): Point => ({ x: canvas.width / 2, y: canvas.height / 2 });

picture.fit();
picture.view = home();
let session: Session | undefined;
let isSettling = false;

// The import is dynamic, so that the pool is not part of the page's initial bundle.
const loading = import('./session.js');

/** Starts a pool and draws the current view. */
async function start(): Promise<void> {
  const { Session } = await loading;
  session?.close();
  session = new Session(picture, members, log, () => pointer ?? middle());
  // Otherwise, the view is drawn when it has settled.
  if (!isSettling) session.draw();
}

function look(view: View): void {
  picture.look(view);
  setText(byId('depth'), `×${Math.round(0.004 / view.scale).toLocaleString('en')}`);
  if (isSettling) return;
  isSettling = true;
  setTimeout(() => {
    isSettling = false;
    session?.draw();
  }, SETTLE_MS);
}

listenToGestures(canvas, {
  pan(dx, dy) {
    const { view, density } = picture;
    look({ ...view, re: view.re - dx * density * view.scale, im: view.im - dy * density * view.scale });
  },
  zoom(factor, around) {
    const { view, density } = picture;
    const scale = Math.max(DEEPEST, Math.min(view.scale / factor, 0.02));
    const at = around ? { x: around.x * density, y: around.y * density } : middle();
    const plane = picture.planeAt(at);
    const { x, y } = middle();
    look({ scale, re: plane.re - (at.x - x) * scale, im: plane.im - (at.y - y) * scale });
  },
  home: () => look(home()),
  point: ({ x, y }) => {
    pointer = { x: x * picture.density, y: y * picture.density };
  },
});
new ResizeObserver(() => {
  picture.fit();
  look({ ...picture.view });
}).observe(canvas);

const buttons = {
  slow: byId('slow'),
  kill: byId('kill'),
  poison: byId('poison'),
  pause: byId('pause'),
  drain: byId('drain'),
};
const label = (button: HTMLElement, text: string): void => setText(button.firstElementChild as HTMLElement, text);
let phase: 'running' | 'draining' | 'drained' = 'running';

function allow(isOn: boolean): void {
  for (const name of ['slow', 'kill', 'poison', 'pause'] as const)
    (buttons[name] as HTMLButtonElement).disabled = !isOn;
}

function togglePause(): void {
  if (!session) return;
  session.pause();
  buttons.pause.setAttribute('aria-pressed', `${session.isPaused}`);
  label(buttons.pause, session.isPaused ? 'Resume' : 'Pause');
  log.note(session.isPaused ? 'paused: workers get no new tiles' : 'resumed');
}

function toggleSlowConsumer(): void {
  if (!session) return;
  session.toggleSlowConsumer();
  const isSlow = session.hasSlowConsumer;
  buttons.slow.setAttribute('aria-checked', `${isSlow}`);
  log.note(isSlow ? 'slow consumer: workers and scheduler wait for it' : 'the consumer is fast again');
  // A complete picture would leave nothing to consume.
  if (isSlow) look({ ...picture.view });
}

async function drainOrStart(): Promise<void> {
  if (!session || phase === 'draining') return;
  if (phase === 'drained') {
    phase = 'running';
    allow(true);
    label(buttons.drain, 'Drain');
    log.note('started again');
    return start();
  }
  phase = 'draining';
  if (session.isPaused) togglePause();
  if (session.hasSlowConsumer) toggleSlowConsumer();
  allow(false);
  label(buttons.drain, 'Draining');
  await session.drain();
  phase = 'drained';
  label(buttons.drain, 'Start again');
}

const actions: Record<string, () => unknown> = {
  s: toggleSlowConsumer,
  k: () => session?.kill(),
  p: () => session?.poison(),
  h: togglePause,
  d: drainOrStart,
};
const keys = { slow: 's', kill: 'k', poison: 'p', pause: 'h', drain: 'd' } as const;
for (const [name, key] of Object.entries(keys)) {
  buttons[name as keyof typeof buttons].addEventListener('click', () => void actions[key]?.());
}
addEventListener('keydown', (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || event.repeat) return;
  if (phase !== 'running' && event.key !== 'd') return;
  void actions[event.key.toLowerCase()]?.();
});

start().catch((error: Error) => log.note(`the pool could not be loaded: ${error.message}`, 'bad'));
