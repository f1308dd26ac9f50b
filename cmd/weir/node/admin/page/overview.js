// What holds for the whole node or cluster: figures, warnings, members, quality and errors.
import { $, h, fill, table, note, state, button, bar } from './dom.js';
import { now } from './api.js';
import { errorsOf, host } from './model.js';
import * as f from './format.js';

const maxWarnings = 8, maxErrors = 8, maxNetworks = 6, maxMatrixRows = 8;
const serves = m => m.state === 'alive' || m.state === 'other_zone';

export function showWarnings(s) {
  const status = s.node?.status, origins = s.origins ?? [];
  const all = s.locked ? [] : s.failed.has('node') ? [s.failed.get('node')] : [
    ...s.failed.values(),
    ...(status?.reasons ?? []).map(r => 'Not ready: ' + r),
    ...status?.warnings ?? [],
    ...origins.flatMap(o => o.error ? [o.error] : (o.status?.warnings ?? []).map(w => `${host(o.origin)}: ${w}`)),
    ...(s.audience?.edges ?? []).filter(e => e.error).map(e => `The viewers of ${e.edge} are not counted: ${e.error}`),
  ];
  const shown = all.slice(0, maxWarnings);
  if (all.length > shown.length) shown.push(`and ${all.length - shown.length} more`);
  if (s.locked) shown.push('From another machine this page needs the admin token: choose Unlock.');
  fill($('warnings'), shown.map(text => h('li', null, text)));
  const n = all.length + [...s.channels.values()].filter(c => c.warnings.length).length;
  fill($('health'), s.locked ? state('locked', 'dim') : s.failed.has('node') ? state('no answer', 'bad') : n ? state(f.plural(n, 'warning'), 'warn') : status && state(status.state, 'good'));
}

export function showFigures(s) {
  const figure = (title, value, below, tone) => h('div', null, h('dt', null, title), h('dd', tone, value, h('small', null, below)));
  const all = [...s.channels.values()], troubled = all.filter(c => c.warnings.length).length, known = all.filter(c => c.main);
  const channels = figure(known.length ? 'Channels live' : 'Channels', f.count(known.length ? known.filter(c => c.state === 'live').length : all.length),
    troubled ? h('span', 'warn', `${f.count(troubled)} with warnings`) : `of ${f.count(all.length)}`);
  if (s.has('cluster')) {
    const q = s.audience?.quality, members = s.cluster?.members ?? [], up = members.filter(serves).length, origins = s.node.status.origins;
    fill($('figures'),
      figure('Viewers', f.viewers(s.audience), `${f.count(q?.reporting)} send CMCD`),
      figure('Stalling', f.percent(f.stalling(q)), `${f.percent(q?.watched ? q.stalled / q.watched : NaN)} of the time`, f.stallTone(f.stalling(q)).replace(/good|dim/, '')),
      figure('First frame', f.seconds(q?.first_frame), `${f.percent(q?.starts ? q.slow_starts / q.starts : NaN)} over 2 s`, f.startTone(q?.first_frame)),
      figure('Bitrate', f.bitrate(q?.bitrate), `latency ${f.seconds(q?.latency)}`),
      channels,
      figure('Edges', `${up} of ${members.length}`, `${origins?.up} of ${f.plural(origins?.all, 'origin')} up`, up < members.length ? 'warn' : ''));
    return;
  }
  const sum = of => known.reduce((n, c) => n + of(c.main), 0), encoders = known.flatMap(c => encoderStates(c.main)), { store: disk, peer } = s.node.status;
  const failing = encoders.filter(e => e === 'failing').length;
  fill($('figures'), channels,
    figure('Encoders on air', f.count(encoders.filter(e => e === 'on_air').length), failing ? h('span', 'bad', `${f.count(failing)} failing`) : `of ${f.count(encoders.length)}`),
    s.has('vod') && [
      figure('Ingest', f.bitrate(sum(c => c.shown === 'live' ? c.renditions.reduce((n, r) => n + r.average_bandwidth, 0) : 0)), f.plural(sum(c => c.renditions.length), 'rendition')),
      figure('Memory', f.bytes(sum(c => c.bytes)), 'of media'),
      figure('Disk', disk ? f.bytes(disk.bytes) : '–', disk ? `${disk.state}, ${f.bytes(disk.free_bytes)} free` : 'no store.dir', disk && disk.state !== 'ok' ? 'bad' : '')],
    peer && figure('Peer', peerState(peer), peerDetail(peer), { in_sync: '', away: 'bad' }[peer.state] ?? 'warn'));
}

// encoderStates returns the state of each of a channel's named encoders, or else of weir's own.
function encoderStates(c) {
  const pushes = c.state === 'live' && !c.complete && c.failover?.encoders.some(e => e.name) && Map.groupBy(c.failover.encoders, e => e.name);
  if (!pushes) return c.encoder ? [c.encoder.state] : [];
  return [...pushes.values()].map(all => all.every(e => e.health !== 'healthy') ? 'failing' : all.some(e => e.on_air) ? 'on_air' : 'standby');
}

const peerState = peer => peer.state.replaceAll('_', ' ');

function peerDetail({ state, since, behind = [] }) {
  if (behind.length) return 'behind with ' + behind.slice(0, 2).join(', ') + (behind.length > 2 ? ` and ${f.count(behind.length - 2)} more` : '');
  return since && `${state === 'away' ? 'for' : 'connected for'} ${f.age(Math.max(0, now() - Date.parse(since)) / 1000)}`;
}

export function showCluster(s) {
  const c = s.cluster;
  if (!c) return;
  const counted = new Map((s.audience?.edges ?? []).filter(e => !e.error).map(e => [e.edge, e]));
  const tone = m => serves(m) ? 'good' : m.state === 'draining' ? 'warn' : 'bad';
  const about = m => [m.self && 'this edge', m.zone, m.vitals && m.vitals.version !== s.node.version && m.vitals.version, m.vitals?.level > 0 && 'overloaded', m.trouble].filter(Boolean).join(', ');
  fill($('agree'), !c.on ? 'this edge is alone' : { yes: 'members agree on owners', no: h('span', 'bad', 'members disagree on owners') }[c.agree] ?? 'not all members answer');
  fill($('members'), table([
    { title: 'Edge', cell: m => [h('b', null, m.name), about(m) && h('small', null, about(m))] },
    { title: 'State', cell: m => state(m.state, tone(m)) },
    { title: 'Load', kind: 'more', cell: m => m.vitals ? [bar(m.vitals.load, m.vitals.level > 0 ? 'bad' : 'dim'), f.percent(m.vitals.load)] : '–' },
    s.has('viewers') && { title: 'Viewers', kind: 'n', cell: m => f.viewers(counted.get(m.name)) },
    s.has('viewers') && f.stallingColumn,
    { title: 'Action', kind: 'n', cell: m => m.state === 'draining' ? button('Undrain…', 'undrain', m.name) : m.state !== 'lost' && button('Drain…', 'drain', m.name) },
  ], c.members.map(m => ({ ...m, quality: counted.get(m.name)?.quality }))));
  fill($('origins'), s.origins?.length > 0 && [h('h3', null, 'Origins'), h('ul', 'lines', s.origins.map(o => h('li', null,
    o.error ? state(host(o.origin), 'bad') : state(host(o.origin), o.status?.warnings || o.status?.reasons ? 'warn' : 'good'), ' ',
    h('span', 'dim', o.error ? 'cannot be read' : [o.status?.state, f.plural(o.channels.length, 'channel'), o.status?.peer && 'peer ' + peerState(o.status.peer), o.status?.store && `disk ${o.status.store.state}, ${f.bytes(o.status.store.free_bytes)} free`].filter(Boolean).join(', ')))))]);
}

const silent = 'No player reports yet. Players report by CMCD.';
const worstFirst = (a, b) => b.quality.stalling - a.quality.stalling || b.quality.reporting - a.quality.reporting;

export function showQuality(s) {
  const edges = (s.audience?.edges ?? []).map(e => e.edge);
  const rows = (s.audience?.channels ?? []).filter(c => c.quality.reporting).sort(worstFirst).slice(0, maxMatrixRows);
  const cell = q => h('td', f.stallTone(f.stalling(q)), f.percent(f.stalling(q)), q?.reporting > 0 && h('small', null, 'of ' + f.count(q.reporting)));
  fill($('cells'), rows.length ? h('table', null,
    h('thead', null, h('tr', null, ['Channel', ...edges].map(name => h('th', { scope: 'col' }, name)))),
    h('tbody', null, rows.map(c => h('tr', null, h('th', { scope: 'row' }, button(c.channel, 'choose', c.channel, 'plain name')),
      edges.map(name => cell(c.edges?.find(e => e.edge === name)?.quality)))))) : note(silent));
  fill($('networks'), table([
    { title: 'Network', cell: n => n.network },
    { title: 'Players', kind: 'n', cell: n => f.count(n.quality.reporting) },
    f.stallingColumn, f.startColumn,
    { title: 'Most on', cell: n => n.quality.stalling && n.edges?.length ? n.edges.toSorted(worstFirst)[0].edge : '–' },
  ], (s.audience?.networks ?? []).toSorted(worstFirst).slice(0, maxNetworks), silent));
}

export function showErrors(s) {
  const [encoders, players] = errorsOf(s.channels, s.audience).map(all => all.filter(e => !s.chosen || e.channel === s.chosen));
  const shown = [...encoders.slice(0, Math.max(maxErrors / 2, maxErrors - players.length)), ...players].slice(0, maxErrors);
  fill($('errors-title'), 'Latest errors' + (s.chosen ? ' of ' + s.chosen : ''));
  fill($('errors'), shown.length ? h('ul', 'lines', shown.map(e => h('li', null, h('span', 'dim', e.at ? f.clock(e.at) : 'last'),
    h('div', null, e.text.slice(0, 300), h('small', null, `${e.channel}, ${e.where}`))))) : note('None.'));
}
