// The operator's page. It polls the node's API, keeps the answers in s, and shows them. The paths that
// the node has decide what there is to show, so one page serves edges, origins and encoders.
import { $, fill } from './dom.js';
import { ask, poll, now, setToken, stored } from './api.js';
import { channelsOf } from './model.js';
import { showChannels, showChosen } from './channels.js';
import { showWarnings, showFigures, showCluster, showQuality, showErrors } from './overview.js';
import { play, showPictures } from './player.js';
import { actions, confirm } from './actions.js';
import * as chart from './chart.js';

const s = {
  node: null, cluster: null, audience: null, origins: null, // as the node last answered
  channels: new Map(), // joined from origins and audience
  failed: new Map(), // why a source cannot be read now, by its name
  locked: false, // the node wants the token even for reading
  chosen: '', order: null, page: 0,
  has: name => !!s.node?.paths.includes('/api/v1/' + name),
};

let due = false, joined = true;

// show shows s with the next frame.
function show() {
  if (due) return;
  due = true;
  requestAnimationFrame(() => {
    due = false;
    const began = performance.now();
    render();
    performance.clearMeasures('render');
    performance.measure('render', { start: began });
  });
}

function render() {
  if (!joined) s.channels = channelsOf(s.origins ?? [], s.audience);
  joined = true;
  const main = document.querySelector('main');
  main.hidden = !s.node;
  main.classList.toggle('stale', s.failed.has('node'));
  for (const e of document.querySelectorAll('[data-for]')) e.hidden = !s.has(e.dataset.for);
  fill($('lock'), s.node?.unlocked ? 'Lock' : 'Unlock');
  $('lock').classList.toggle('primary', !s.node?.unlocked);
  showWarnings(s);
  const chosen = s.channels.get(s.chosen);
  play(s.node?.may_watch && chosen?.playable ? s.chosen : '', chosen?.main?.complete);
  if (!s.node) return;
  document.title = s.node.name ? `${s.node.name} · weir` : 'weir';
  fill($('who'), s.node.name);
  fill($('version'), 'weir ' + s.node.version);
  fill($('chart-title'), s.chosen ? 'Viewers of ' + s.chosen : 'Viewers');
  for (const part of [showFigures, showChannels, showChosen, showCluster, showQuality, showErrors, showPictures]) part(s);
}

// source polls read while the node has the API of that name, and reports when that fails.
const source = (name, what, read) => poll(async () => {
  if (!s.has(name)) return undefined;
  try {
    const pause = await read();
    s.failed.delete(what);
    return pause;
  } catch (e) {
    s.failed.set(what, `The ${what} cannot be read: ${e.message}`);
    return undefined;
  } finally {
    show();
  }
});

function setOrigins(all) {
  s.origins = all.map(o => ({ ...o, at: now() }));
  joined = false;
  return all.some(o => o.channels.length > 200) ? 6000 : 2000;
}

const readHistory = source('viewers/history', 'history of viewers', async () => {
  const chosen = s.chosen, history = await ask('api/v1/viewers/history' + (chosen && '?channel=' + encodeURIComponent(chosen)));
  if (chosen === s.chosen) chart.setHistory(history);
  return 10000;
});

const sources = [
  readHistory,
  source('viewers', 'viewers', async () => {
    const a = s.audience = await ask('api/v1/viewers');
    joined = false;
    chart.add(a.at, s.chosen ? a.channels.find(c => c.channel === s.chosen)?.viewers ?? 0 : a.viewers);
  }),
  source('cluster', 'cluster', async () => { s.cluster = await ask('api/v1/cluster'); }),
  source('origins', 'channels', async () => setOrigins((await ask('api/v1/origins')).origins)),
  source('channels', 'channels', async () => setOrigins([{ origin: '', ...await ask('api/v1/channels') }])),
];

const readNode = poll(async () => {
  try {
    const first = !s.node;
    s.node = await ask('page/node');
    s.locked = false;
    s.failed.delete('node');
    if (first) {
      render();
      for (const read of sources) read();
    }
  } catch (e) {
    s.locked = e.status === 401;
    if (s.locked) s.node = null;
    if (!s.failed.has('node')) s.failed.set('node', `This node has not answered since ${new Date().toLocaleTimeString('en-GB')} (${e.message}). The page shows what it said last.`);
  }
  show();
});

function readAll() {
  for (const read of [readNode, ...sources]) read();
}

// The chosen channel is in the fragment, so that a link leads to it and Back leaves it.
function follow() {
  s.chosen = new URLSearchParams(location.hash.slice(1)).get('channel') ?? '';
  chart.clear();
  readHistory();
  render();
}

function choose(name) {
  const before = s.chosen;
  if (name !== before) {
    history.pushState(null, '', name ? '#' + new URLSearchParams({ channel: name }) : location.pathname + location.search);
    follow();
  }
  if (!name) ([...$('channels').querySelectorAll('button.name')].find(b => b.dataset.arg === before) ?? $('filter')).focus();
  else {
    $('channel').focus({ preventScroll: true });
    $('channel').firstElementChild.scrollIntoView({ block: 'nearest' });
    $('video').scrollIntoView({ block: 'nearest' });
  }
}

function setTheme(theme) {
  document.documentElement.dataset.theme = theme;
  fill($('theme'), 'Theme: ' + (theme || 'auto'));
  stored('localStorage', 'weir.theme', theme);
  chart.draw();
}

const commands = {
  choose,
  close: () => choose(''),
  sort(by) { s.order = by; s.page = 0; },
  turn(by) { s.page += Number(by); },
  theme: () => setTheme({ '': 'light', light: 'dark' }[document.documentElement.dataset.theme] ?? ''),
  span(seconds) {
    for (const b of $('spans').children) b.setAttribute('aria-pressed', b.dataset.arg === seconds);
    chart.setSpan(Number(seconds));
  },
  unlock() {
    if (!s.node?.unlocked) return confirm(s, actions.unlock(), readAll);
    setToken('');
    return readAll();
  },
};

document.addEventListener('click', event => {
  const { do: name, arg } = event.target.closest('[data-do]')?.dataset ?? {};
  if (!name) return;
  if (commands[name]) commands[name](arg);
  else confirm(s, actions[name](s, arg), readAll);
  show();
});
document.addEventListener('keydown', event => {
  if ($('dialog').open || event.ctrlKey || event.metaKey || event.altKey) return;
  if (event.target === $('filter')) {
    if (event.key !== 'Enter') return;
    render();
    $('channels').querySelector('button.name')?.click();
  } else if (event.key === '/') $('filter').focus();
  else if (event.key === 'Escape' && s.chosen) choose('');
  else return;
  event.preventDefault();
});
for (const id of ['filter', 'troubled']) $(id).addEventListener('input', () => { s.page = 0; show(); });
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', chart.draw);
addEventListener('popstate', follow);
setTheme(stored('localStorage', 'weir.theme'));
follow();
$('loading').remove();
