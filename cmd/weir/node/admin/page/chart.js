// The chart of viewers: the node's history, and behind its end what this page has counted since.
import { $, fill, note } from './dom.js';
import * as f from './format.js';

let plot, span = 3600;
let past = [], recent = []; // of [seconds, viewers or null]

export function clear() { past = []; recent = []; draw(); }
export function setSpan(seconds) { span = seconds; draw(); }

export function setHistory({ start, step, viewers }) {
  past = (viewers ?? []).map((n, i) => [Date.parse(start) / 1000 + i * step, n]);
  draw();
}

export function add(at, viewers) {
  const t = Date.parse(at) / 1000;
  if (!(t <= recent.at(-1)?.[0])) recent = [...recent.slice(-60), [t, viewers]];
  draw();
}

function points() {
  const known = past.slice(Math.max(0, past.findIndex(p => p[1] !== null)), past.findLastIndex(p => p[1] !== null) + 1);
  const all = [...known, ...recent.filter(p => !(p[0] <= known.at(-1)?.[0]))];
  return all.filter(p => p[0] >= all.at(-1)[0] - span);
}

// draw draws anew, also with the colours of another theme.
export function draw() {
  const box = $('chart'), all = points();
  if (!box.clientWidth) return;
  const peak = all.reduce((most, p) => p[1] > (most?.[1] ?? -1) ? p : most, null);
  const summary = peak ? `peak ${f.count(peak[1])} at ${f.clock(peak[0] * 1000)}` : '';
  box.setAttribute('aria-label', 'Viewers over time: ' + summary);
  box.dataset.summary = summary;
  if (!window.uPlot) {
    fill($('reading'), summary);
    fill(box, note('This binary was built without uPlot, so there is no chart: build it with make build where npm is installed.'));
    return;
  }
  plot ??= create(box);
  plot.setData([all.map(p => p[0]), all.map(p => p[1])]);
}

// colour resolves a colour of the style sheet, as a canvas needs it.
function colour(name, alpha = 1) {
  const box = $('chart');
  box.style.color = `var(--${name})`;
  return getComputedStyle(box).color.replace('rgb(', 'rgba(').replace(')', `, ${alpha})`);
}

function create(box) {
  const size = () => ({ width: box.clientWidth, height: box.clientHeight });
  const axis = { stroke: () => colour('dim'), font: '11px system-ui, sans-serif', ticks: { show: false }, grid: { stroke: () => colour('line'), width: 1 } };
  const short = new Intl.NumberFormat('en', { notation: 'compact', maximumFractionDigits: 1 });
  const p = new window.uPlot({
    ...size(), legend: { show: false }, cursor: { y: false, drag: { x: false } },
    scales: { x: { range: timeRange }, y: { range: (_, __, most) => [0, Math.max(4, most * 1.1)] } },
    axes: [
      { ...axis, size: 28, space: 80, grid: { show: false }, values: (_, ticks, __, ___, step) => ticks.map(t => f.clock(t * 1000).slice(0, step < 60 ? 8 : 5)) },
      { ...axis, size: 50, space: 28, incrs: [...Array(9).keys()].flatMap(e => [1, 2, 5].map(n => n * 10 ** e)), values: (_, ticks) => ticks.map(n => short.format(n)) },
    ],
    series: [{}, { stroke: () => colour('accent'), fill: () => colour('accent', 0.12), width: 2, points: { show: false } }],
    hooks: { setLegend: [showReading], setData: [showReading] },
  }, [[], []], box);
  new ResizeObserver(() => box.clientWidth && p.setSize(size())).observe(box);
  return p;
}

// timeRange is a minute at least, also for one point or none.
function timeRange({ data: [times] }) {
  const to = times.at(-1) ?? Date.now() / 1000;
  return [Math.min(times[0] ?? to, to - 60), to];
}

function showReading({ cursor: { idx }, data }) {
  fill($('reading'), data[0][idx] ? `${f.count(data[1][idx])} at ${f.clock(data[0][idx] * 1000)}` : $('chart').dataset.summary);
}
