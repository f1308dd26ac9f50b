// The catalogue's page of `weir demo`: it lists what /catalog.json has, and screen.js plays it.
'use strict';

const front = '/catalog.json';
let first = front; // the first page of the list that is shown: all, or one tag's
let pages = 1;     // how many of its pages are shown
let shown = '';    // their text
let asked = 0;     // counts the calls of refresh: the last one wins
let failed = false;

const time = (date) => new Date(date).toLocaleTimeString([], { hour: '2-digit', minute: '2-digit' });

function card(entry, image, ...lines) {
  const letter = [...entry.title][0];
  const picture = image ? element('img', { alt: '', loading: 'lazy', src: site.image(image), onerror() { this.replaceWith(letter); } }) : letter;
  return element('button', { className: 'entry', value: entry.url, onclick() { play(entry); markPlaying(); video.scrollIntoView({ block: 'nearest' }); } },
    element('span', { className: 'image', ariaHidden: true }, picture),
    element('span', {}, element('b', {}, entry.title), ...lines.filter(Boolean).map((line) => element('small', {}, line))));
}

function markPlaying() {
  for (const button of document.querySelectorAll('.entry')) button.ariaCurrent = button.value === playing?.entry.url;
}

async function read(path) {
  const answer = await site.get(path);
  return answer ? answer.json() : { channels: [], films: [] }; // the tag or page has just gone
}

async function refresh() {
  const turn = ++asked;
  const all = await read(front), list = [first === front ? all : await read(first)];
  while (list.length < pages && list.at(-1).next) list.push(await read(list.at(-1).next));
  const text = JSON.stringify([first, all.tags, list]);
  if (turn !== asked || text === shown) return;
  shown = text;
  $('tags').replaceChildren(...[{ name: 'all', url: front, count: all.total }, ...all.tags || []].map((tag) =>
    element('button', { ariaCurrent: tag.url === first, onclick() { first = tag.url; pages = 1; update(); } }, `${tag.name} (${tag.count || 0})`)));
  $('channels').replaceChildren(...list.flatMap((p) => p.channels).map((c) =>
    card(c, c.logo, c.now && `now: ${c.now.title}, until ${time(c.now.end)}`, c.next && `${time(c.next.start)} ${c.next.title}`)));
  $('films').replaceChildren(...list.flatMap((p) => p.films).map((f) => card(f, f.poster, [clock(f.duration), ...f.tags || []].join(' · '))));
  $('more').hidden = !list.at(-1).next;
  $('none').hidden = first !== front || !$('more').hidden || $('films').children.length > 0;
  markPlaying();
}

async function update() {
  try {
    await refresh();
    if (failed || !playing) say(playing ? '' : 'Choose a channel or a film.');
    failed = false;
  } catch (e) {
    failed = true;
    say('no catalogue: ' + e.message, true);
  }
}
$('more').onclick = () => { pages++; update(); };

(async () => {
  const answer = await fetch('/player/session.json', { cache: 'no-store' });
  if (!answer.ok) throw new Error('session: ' + answer.status);
  const session = await answer.json();
  Object.assign(site, { edges: session.edges, at: Math.max(0, session.edges.indexOf(location.origin)), prefix: session.prefix || '' });
  $('list').href = site.url('/playlist.m3u');
  $('guide').href = site.url('/guide.xml');
  for (;; await new Promise((done) => setTimeout(done, 3000))) if (!document.hidden) await update();
})().catch((e) => say('cannot start: ' + e.message, true));
