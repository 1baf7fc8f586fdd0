// Drawing code shared by the charts of the report: axes and tooltips.

const MARGIN = { left: 64, right: 24, top: 10, bottom: 26 };
/** A tooltip is shown up to this distance from its mark, in pixels. */
const TOOLTIP_RANGE = 20;

/** Returns round tick values from 0 until `max` is covered, with at most `maxSteps` steps below it. */
export function ticksUpTo(max, maxSteps) {
  const min = max / Math.max(maxSteps, 1);
  const power = 10 ** Math.floor(Math.log10(min));
  const step = power * [1, 2, 5, 10].find((factor) => factor * power >= min);
  return Array.from({ length: Math.ceil(max / step) + 1 }, (_, i) => Number((i * step).toPrecision(12)));
}

/** Round durations in ms, from a microsecond to 20 days. */
const ROUND_MS = [
  ...[0.001, 0.01, 0.1, 1, 10, 100, 1000].flatMap((power) => [power, 2 * power, 5 * power]),
  ...[10, 30].map((seconds) => seconds * 1000),
  ...[1, 2, 5, 10, 30].map((minutes) => minutes * 60_000),
  ...[1, 2, 5, 10, 24, 48, 120, 240, 480].map((hours) => hours * 3_600_000),
];

/** A logarithmic axis around `from` and `to`, in ms: its ends, and at least two and at most `maxSteps` round durations. */
export function logTicks(from, to, maxSteps) {
  const min = ROUND_MS.findLast((ms) => ms <= from) ?? from;
  const max = ROUND_MS.find((ms) => ms >= to) ?? to;
  const all = ROUND_MS.filter((ms) => ms >= min && ms <= max);
  const every = Math.ceil((all.length - 1) / Math.max(Math.floor(maxSteps) - 1, 1));
  return { min, max, ticks: all.filter((_, i) => i % every === 0) };
}

function svg(name, attributes) {
  const node = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [key, value] of Object.entries(attributes)) node.setAttribute(key, value);
  return node;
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

  rect(box, style, tip) {
    // Anti-aliasing would leave a seam between adjacent rectangles.
    this.add('rect', { ...box, ...style, ...(!style.stroke && { 'shape-rendering': 'crispEdges' }) });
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
      // The tooltip opens towards the middle of the chart, where there is more room.
      tip.style.cssText = `top:${y + 12}px;${x < width / 2 ? `left:${x + 12}` : `right:${width - x + 12}`}px`;
    };
    picture.setAttribute('aria-label', name);
    picture.addEventListener('pointermove', point);
    picture.addEventListener('click', point);
    picture.addEventListener('mouseleave', () => (tip.hidden = true));
    figure.replaceChildren(picture, tip);
  }

  /** Returns the text of the nearest tooltip within range, or '' if there is none. */
  #tipAt(x, y) {
    const outside = (at, from, length) => Math.max(from - at, 0, at - from - length);
    let nearest = { distance: TOOLTIP_RANGE, text: '' };
    for (const tip of this.#tips) {
      const distance = Math.hypot(outside(x, tip.x, tip.width), outside(y, tip.y, tip.height));
      if (distance <= nearest.distance) nearest = { distance, text: tip.text };
    }
    return nearest.text;
  }
}
