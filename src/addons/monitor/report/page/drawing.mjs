// Drawing code shared by the charts of the report: axes and tooltips.

const MARGIN = { left: 64, right: 24, top: 10, bottom: 26 };
/** A tooltip is shown up to this distance from its mark, in pixels. */
const REACH = 20;

/** Returns round tick values from 0 until `most` is covered, with at most `room` steps below it. */
export function ticksUpTo(most, room) {
  const least = most / Math.max(room, 1);
  const power = 10 ** Math.floor(Math.log10(least));
  const step = power * [1, 2, 5, 10].find((factor) => factor * power >= least);
  return Array.from({ length: Math.ceil(most / step) + 1 }, (_, i) => Number((i * step).toPrecision(12)));
}

/** Round durations in ms, from a microsecond to 20 days. */
const ROUND_MS = [
  ...[0.001, 0.01, 0.1, 1, 10, 100, 1000].flatMap((power) => [power, 2 * power, 5 * power]),
  ...[10, 30].map((seconds) => seconds * 1000),
  ...[1, 2, 5, 10, 30].map((minutes) => minutes * 60_000),
  ...[1, 2, 5, 10, 24, 48, 120, 240, 480].map((hours) => hours * 3_600_000),
];

/** A logarithmic axis around `from` and `to`, in ms: its ends, and at least two and at most `room` round durations. */
export function logTicks(from, to, room) {
  const least = ROUND_MS.findLast((ms) => ms <= from) ?? from;
  const most = ROUND_MS.find((ms) => ms >= to) ?? to;
  const all = ROUND_MS.filter((ms) => ms >= least && ms <= most);
  const every = Math.ceil((all.length - 1) / Math.max(Math.floor(room) - 1, 1));
  return { least, most, ticks: all.filter((_, i) => i % every === 0) };
}

function svg(name, attributes) {
  const made = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  return made;
}

/** A chart. Its coordinates are pixels from the top left corner inside the margins. */
export class Drawing {
  #picture;
  #tips = [];

  /** @param {number} outerWidth with the margins @param {number} height without them */
  constructor(outerWidth, height) {
    this.width = outerWidth - MARGIN.left - MARGIN.right;
    this.height = height;
    const outerHeight = height + MARGIN.top + MARGIN.bottom;
    const viewBox = `${-MARGIN.left} ${-MARGIN.top} ${outerWidth} ${outerHeight}`;
    this.#picture = svg('svg', { width: outerWidth, height: outerHeight, viewBox, role: 'img' });
  }

  add(name, attributes) {
    return this.#picture.appendChild(svg(name, attributes));
  }

  line(d, stroke, width) {
    this.add('path', { d, stroke, 'stroke-width': width, fill: 'none' });
  }

  rect(box, look, tip) {
    // Anti-aliasing would leave a seam between adjacent rectangles.
    this.add('rect', { ...box, ...look, ...(!look.stroke && { 'shape-rendering': 'crispEdges' }) });
    if (tip) this.tip(box, tip);
  }

  /** Adds a tooltip. Where tooltips overlap, the later one is shown. */
  tip(box, text) {
    this.#tips.push({ ...box, text });
  }

  xTick(x, label) {
    this.line(`M${x},0V${this.height + 4}`, 'var(--line)', 1);
    this.add('text', { x, y: this.height + 18, 'text-anchor': 'middle' }).append(label);
  }

  yTick(y, label) {
    this.line(`M0,${y}H${this.width}`, 'var(--line)', 1);
    this.yLabel(y, label);
  }

  yLabel(y, label) {
    this.add('text', { x: -4, y: y + 4, 'text-anchor': 'end' }).append(label);
  }

  /** Replaces what the figure shows. For a screen reader it is one picture with this name. */
  showIn(figure, name) {
    const picture = this.#picture;
    const tip = Object.assign(document.createElement('div'), { className: 'tip', hidden: true });
    const point = ({ clientX, clientY }) => {
      const { left, top, width } = picture.getBoundingClientRect();
      const [x, y] = [clientX - left, clientY - top];
      tip.textContent = this.#tipAt(x - MARGIN.left, y - MARGIN.top);
      tip.hidden = tip.textContent === '';
      tip.style.cssText = `top:${y + 12}px;${x < width / 2 ? `left:${x + 12}` : `right:${width - x + 12}`}px`;
    };
    picture.setAttribute('aria-label', name);
    picture.addEventListener('pointermove', point);
    picture.addEventListener('click', point);
    picture.addEventListener('mouseleave', () => (tip.hidden = true));
    figure.replaceChildren(picture, tip);
  }

  #tipAt(x, y) {
    const outside = (at, from, length) => Math.max(from - at, 0, at - from - length);
    let nearest = { distance: REACH, text: '' };
    for (const tip of this.#tips) {
      const distance = Math.hypot(outside(x, tip.x, tip.width), outside(y, tip.y, tip.height));
      if (distance <= nearest.distance) nearest = { distance, text: tip.text };
    }
    return nearest.text;
  }
}
