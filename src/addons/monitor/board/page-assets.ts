import { createHash } from 'node:crypto';

export const STYLE = `
:root { color-scheme: light dark; --faint: light-dark(#5f6670, #9aa3af); --line: light-dark(#d9dce1, #343942);
  --busy: light-dark(#2f6fd0, #6ea8fe); --warn: light-dark(#9a5b00, #f0b429); --bad: light-dark(#c62f2f, #ff7b72) }
body { max-width: 1100px; margin: 0 auto; padding: 24px 20px; font: 15px/1.5 system-ui, sans-serif;
  background: light-dark(#fff, #16181d); color: light-dark(#1c1e21, #e6e8eb); font-variant-numeric: tabular-nums }
h1 { margin: 0; font-size: 26px; overflow-wrap: anywhere }
h2 { margin: 28px 0 0; font-size: 18px }
p { margin: 2px 0; color: var(--faint) }
a { color: var(--busy) }
ul { display: flex; flex-wrap: wrap; gap: 12px 32px; margin: 20px 0; padding: 0; list-style: none; color: var(--faint) }
li b { display: block; font-size: 22px; line-height: 1.2; color: CanvasText }
svg { display: block; width: 100%; height: 72px; fill: var(--busy); border-bottom: 1px solid var(--line) }
section { overflow-x: auto }
table { width: 100%; border-collapse: collapse }
th, td { padding: 6px 16px 6px 0; border-bottom: 1px solid var(--line); text-align: left; vertical-align: top }
th { color: var(--faint); font-weight: 500; white-space: nowrap }
code { display: block; min-width: 12em; font: 13px/1.7 ui-monospace, monospace; overflow-wrap: anywhere }
i { display: inline-block; width: 9px; height: 9px; margin-right: 3px; border: 1px dashed; border-radius: 2px }
i.idle, i.busy { border: 1px solid var(--busy) }
i.busy { background: var(--busy) }
.warn { color: var(--warn) }
.bad, .lost { color: var(--bad) }
#stale:not([hidden]) + main { opacity: .6 }
`;

/** Loads the page again every second, except while the reader selects text in it. */
export const SCRIPT = `
const stale = document.getElementById('stale');
const places = () => [...document.querySelectorAll('section, a')];
async function refresh() {
  const response = await fetch(location.href, { signal: AbortSignal.timeout(5000) });
  const { children } = new DOMParser().parseFromString(await response.text(), 'text/html').querySelector('main');
  const before = places().map((place) => [place.scrollLeft, place === document.activeElement]);
  document.querySelector('main').replaceChildren(...children);
  places().forEach((place, i) => {
    place.scrollLeft = before[i]?.[0] ?? 0;
    if (before[i]?.[1]) place.focus({ preventScroll: true });
  });
}
setTimeout(async function again() {
  if (!document.hidden && getSelection().isCollapsed) stale.hidden = await refresh().then(() => true, () => false);
  setTimeout(again, 1000);
}, 1000);
`;

/** Allows the script and the style above, and no others. */
export function contentSecurityPolicy(): string {
  const hash = (text: string): string => `'sha256-${createHash('sha256').update(text).digest('base64')}'`;
  return `default-src 'none'; script-src ${hash(SCRIPT)}; style-src ${hash(STYLE)}; connect-src 'self'; img-src data:; base-uri 'none'`;
}
