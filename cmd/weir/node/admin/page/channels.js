// The list of channels, a page of it at a time, and the panel of the chosen one.
import { $, h, fill, table, note, state, button, bar } from './dom.js';
import { now } from './api.js';
import { isLive, host, encoderName } from './model.js';
import * as f from './format.js';

const pageSize = 12;
const names = new Intl.Collator('en', { numeric: true });
const most = of => (a, b) => (of(b) || 0) - (of(a) || 0);
const orders = {
  name: () => 0,
  state: most(c => c.warnings.length + (c.tone === 'bad' ? 100 : 0)),
  viewers: most(c => c.audience?.viewers),
  stalling: most(c => f.stalling(c.quality)),
  start: most(c => c.quality?.first_frame),
};

export function showChannels(s) {
  const wanted = $('filter').value.trim().toLowerCase(), troubled = $('troubled').checked, counted = s.has('viewers');
  const order = s.order ?? (counted ? 'viewers' : 'state');
  const all = [...s.channels.values()].filter(c => c.name.toLowerCase().includes(wanted) && (!troubled || c.warnings.length))
    .sort((a, b) => orders[order](a, b) || names.compare(a.name, b.name));
  const pages = Math.max(1, Math.ceil(all.length / pageSize));
  s.page = Math.max(0, Math.min(s.page, pages - 1));
  const from = s.page * pageSize, rows = all.slice(from, from + pageSize);
  const sorts = (by, column) => ({ ...column, title: button(column.title, 'sort', by, 'plain'), sorted: order === by && (by === 'name' ? 'ascending' : 'descending') });
  fill($('count'), all.length === s.channels.size ? f.count(all.length) : `${f.count(all.length)} of ${f.count(s.channels.size)}`);
  fill($('channels'), table([
    s.node.may_watch && { title: 'Picture', kind: 'picture', cell: pictureOf },
    sorts('name', { title: 'Channel', kind: 'title', cell: c => [button(c.name, 'choose', c.name, 'plain name'), warningOf(c)] }),
    sorts('state', { title: 'State', cell: c => state(c.state, c.tone) }),
    counted && sorts('viewers', { title: 'Viewers', kind: 'n', cell: c => c.audience ? f.viewers(c.audience) : h('span', 'dim', s.audience ? '0' : '–') }),
    counted && sorts('stalling', { ...f.stallingColumn, kind: 'n more' }),
    counted && sorts('start', { ...f.startColumn, kind: 'n more wide' }),
    { title: 'Renditions', kind: 'ladder more dim', cell: c => c.main?.renditions.map(r => r.name).join(' ') || '–' },
    { title: 'Encoder', kind: 'more dim', cell: c => namedOnAir(c.main) || encoderWords(c.main) },
  ], rows, s.channels.size ? 'No channel matches.' : 'There is no channel yet.',
  c => ({ 'data-do': 'choose', 'data-arg': c.name, class: c.name === s.chosen && 'chosen' })),
  s.has('origins') && s.origins?.length === 0 && note('Only channels with viewers are listed. Set admin.origins to see all, with state, renditions and encoder.'),
  s.node.media && !s.node.may_watch && rows.length > 0 && note('Viewers need a permission here, so pictures and the player need the admin token.'));
  const turn = (text, by, end) => h('button', { 'data-do': 'turn', 'data-arg': by, 'aria-disabled': end && 'true' }, text);
  fill($('pager'), pages > 1 && [`${f.count(from + 1)}–${f.count(from + rows.length)} of ${f.count(all.length)}`,
    turn('Previous', -1, s.page === 0), turn('Next', 1, s.page === pages - 1)]);
  return rows;
}

// Fetching a picture through an edge would keep an on-demand channel open.
const pictureOf = c => h('canvas', { width: 144, height: 80, 'aria-hidden': 'true', 'data-picture': c.playable && !c.main?.encoder?.on_demand ? c.name : '/' });
const warningOf = ({ warnings: w }) => w.length > 0 && h('small', 'warn', w[0], w.length > 1 && ` (+${w.length - 1})`);

function namedOnAir(c) {
  const name = c?.failover?.encoders.find(e => e.on_air)?.name;
  return name && `${name} on air`;
}

function encoderWords(c) {
  if (!c) return '–';
  const e = c.encoder;
  if (!e) return 'external';
  return e.state === 'on_air' && e.fps ? `${Math.round(e.fps)} fps, ${e.speed.toFixed(2)}×` : h('span', e.state === 'failing' ? 'bad' : '', e.state.replaceAll('_', ' '));
}

// showChosen fills the panel of the chosen channel, but for its player.
export function showChosen(s) {
  $('channel').hidden = !s.chosen;
  if (!s.chosen) return;
  const c = s.channels.get(s.chosen), m = c?.main;
  fill($('channel-title'), s.chosen);
  fill($('channel-state'), c && state(c.state, c.tone));
  const changes = s.has('origins') || s.has('vod'); // a node that only encodes cannot end a channel
  fill($('channel-tools'),
    changes && c?.copies.some(copy => ['live', 'waiting', 'idle'].includes(copy.state)) && button('End…', 'end', c.name),
    changes && c?.copies.some(copy => copy.state === 'ended') && button('Resume…', 'resume', c.name),
    s.has('purge') && isLive(s.chosen) && button('Purge…', 'purge', s.chosen),
    button('Close', 'close'));
  fill($('details'), c ? [
    c.warnings.length > 0 && part('Warnings', lines(c.warnings, 'warn')),
    m?.renditions.length > 0 && part('Renditions', renditionsOf(c)),
    m?.failover && part('Encoders', failoverOf(m)),
    m && part(!m.failover ? 'Encoder' : m.encoder ? 'Own encoder' : 'Uploads', encoderOf(m)),
    c.audience && part('Viewers', audienceOf(c.audience)),
  ] : note('There is no such channel now.'));
}

const part = (title, ...content) => h('div', null, h('h3', null, title), ...content);
const lines = (all, kind) => h('ul', 'lines ' + (kind ?? ''), all.filter(Boolean).map(line => h('li', null, line)));

function renditionsOf({ main, audience }) {
  const watching = r => Object.hasOwn(audience.renditions ?? {}, r.name) ? audience.renditions[r.name] : 0;
  return h('div', 'scroll', table([
    { title: 'Name', cell: r => r.dead ? state(r.name + ', stopped', 'bad') : r.name },
    { title: 'Codecs', kind: 'wrap more dim', cell: r => r.codecs },
    { title: 'Bitrate', kind: 'n', cell: r => f.bitrate(r.average_bandwidth || r.bandwidth) },
    { title: 'Behind', kind: 'n', cell: r => f.seconds(r.latency || NaN) },
    { title: 'Gaps', kind: 'n', cell: r => f.count(r.gaps) },
    audience && { title: 'Viewers', kind: 'n', cell: r => [bar(watching(r) / (audience.viewers || 1), 'dim'), f.count(watching(r))] },
  ], main.renditions.slice(0, 64)));
}

// failoverOf tells which encoder is on air and why, which origin leads, and how each push is.
function failoverOf({ failover, role, origin }) {
  const on = failover.encoders.find(e => e.on_air), tones = { healthy: 'good', faulty: 'warn' };
  const where = peer => origin ? (peer ? 'the peer of ' : '') + host(origin) : peer ? 'the other origin' : 'this origin';
  return [lines([
    on ? [`Encoder ${encoderName(on)} has been on air`, failover.since && ` for ${since(failover.since)}`, failover.why ? ` (${failover.why}).` : '.'] : 'No encoder is on air.',
    failover.pinned && `Encoder ${failover.pinned} is pinned.`,
    role && `The leader is ${where(role === 'follower')}.`,
  ]), h('div', 'scroll', table([
    { title: 'Name', kind: 'wrap', cell: e => [h('b', null, encoderName(e)), h('small', null, e.on_air ? 'on air' : 'standby', e.preferred && ', preferred')] },
    role && { title: 'Pushes to', kind: 'wrap', cell: e => where(e.remote) },
    { title: 'Health', cell: e => [state(e.health, tones[e.health] ?? 'bad'), e.fault && h('small', null, e.fault)] },
    { title: 'For', kind: 'n', cell: e => since(e.since) },
  ], failover.encoders.slice(0, 64)))];
}

const since = time => f.age(Math.max(0, now() - Date.parse(time)) / 1000);

function healthOf({ rate, errors }) {
  const counts = Object.entries(errors).filter(([, n]) => n).map(([name, n]) => f.plural(n, (name.length === 3 ? name.toUpperCase() : name) + ' error'));
  return `${f.bitrate(rate)}, ${counts.join(', ') || 'no errors'}`;
}

function encoderOf(c) {
  const e = c.encoder;
  const segments = c.target_duration > 0 && h('span', 'dim', `Segments of up to ${f.seconds(c.target_duration)}`,
    c.low_latency && `, parts of ${c.part_target.toFixed(2)} s`, `; ${f.bytes(c.bytes)} in memory`, c.origin && ' of ' + host(c.origin));
  if (!e) return lines([[!c.failover && 'An external encoder pushes this channel. ', c.last_push && `The last upload came ${since(c.last_push)} ago.`], segments]);
  const tones = { on_air: 'good', failing: 'bad', resting: 'warn' };
  return lines([
    [state(c.failover && e.state === 'on_air' ? 'pushes' : e.state, tones[e.state] ?? 'dim'), e.state === 'on_air' && e.since && ` for ${since(e.since)}`, e.state === 'on_air' && e.fps > 0 && [': ', encoderWords(c)]],
    h('span', 'dim', `${f.plural(e.restarts, 'restart')}, ${f.plural(e.switches, 'change')} of input, ${f.plural(e.dropped_frames, 'dropped frame')}`),
    segments,
    e.error && h('span', 'bad', e.error),
    ...e.inputs.map((input, i) => [`Input ${i + 1}: `, h('code', null, input.input), ' ', state(input.fault || input.state, input.fault ? 'bad' : tones[input.state] ?? 'dim'),
      [input.error !== e.error && input.error, input.health && healthOf(input.health), ...input.notes ?? []].filter(Boolean).map(text => h('div', 'dim', text))]),
    ...(e.said ?? []).slice(-3).map(text => h('code', 'dim', text)),
  ]);
}

function audienceOf(a) {
  const countries = Object.entries(a.countries ?? {}).filter(([name]) => name).sort((x, y) => y[1] - x[1]).slice(0, 10);
  return [h('div', 'scroll', table([
    { title: 'Edge', cell: e => e.edge },
    { title: 'Viewers', kind: 'n', cell: f.viewers },
    f.stallingColumn, f.startColumn,
    { title: 'Bitrate', kind: 'n', cell: e => f.bitrate(e.quality.bitrate) },
    { title: 'Latency', kind: 'n', cell: e => f.seconds(e.quality.latency) },
  ], a.edges ?? [], 'No viewer now.')),
  countries.length > 0 && note(countries.map(([name, n]) => `${name} ${f.count(n)}`).join(' · '))];
}
