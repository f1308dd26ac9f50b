// The player of the catalogue's page: audio tracks, subtitles, chapters, and a time bar with thumbnails.
// What a file or an operator has named is shown as text, never as markup.
'use strict';

const $ = (id) => document.getElementById(id);
const video = $('video');
const say = (text, bad) => { $('note').textContent = text; $('note').classList.toggle('bad', !!bad); };

function element(tag, properties, ...children) {
  const e = Object.assign(document.createElement(tag), properties);
  e.append(...children);
  return e;
}

function clock(seconds) {
  const s = Math.floor(seconds), two = (n) => String(n).padStart(2, '0');
  return (s < 3600 ? Math.floor(s / 60) : `${Math.floor(s / 3600)}:${two(Math.floor(s / 60) % 60)}`) + ':' + two(s % 60);
}

// The edges, and the prefix of paths that has the viewer's token.
const site = {
  edges: [], at: 0, prefix: '',
  url(path) { return this.edges[this.at] + this.prefix + path; },
  next() { this.at = (this.at + 1) % this.edges.length; },
  // A poster or logo may lie on another server, which must not get the token.
  image(ref) { return /^https?:\/\//i.test(ref) ? ref : this.url(ref); },
  // get tries each edge. It returns null for what does not exist.
  async get(path) {
    for (let left = this.edges.length; ; this.next()) {
      try {
        const answer = await fetch(this.url(path), { signal: AbortSignal.timeout(15000) });
        if (answer.ok || answer.status === 404) return answer.ok ? answer : null;
        throw new Error(`${path}: ${answer.status} ${await answer.text()}`);
      } catch (e) {
        if (--left === 0) throw e;
      }
    }
  },
};

let playing = null; // {entry, pictures, chapters, failures}
let hls = null;

function play(entry) {
  const now = playing = { entry, pictures: [], chapters: [], failures: 0 };
  $('title').textContent = entry.title;
  $('bar').hidden = !entry.duration;
  $('seek').max = entry.duration || 0;
  $('chapters').replaceChildren();
  video.poster = entry.poster ? site.image(entry.poster) : '';
  say(entry.description || '');
  load(-1);
  if (!entry.duration) return;
  const dir = entry.url.replace(/[^/]*$/, '');
  Promise.all([readPictures(now, dir), readChapters(now, dir)])
    .catch((e) => { if (playing === now) say('no thumbnails or chapters: ' + e.message, true); });
}

// load begins at a position, or with -1 where the stream does. hls.js comes first: Chromium's own player offers no choice of audio.
function load(position) {
  if (hls) hls.destroy();
  hls = null;
  if (window.Hls && Hls.isSupported()) {
    hls = new Hls({ startPosition: position });
    for (const e of ['AUDIO_TRACKS_UPDATED', 'AUDIO_TRACK_SWITCHED', 'SUBTITLE_TRACKS_UPDATED', 'SUBTITLE_TRACK_SWITCH']) hls.on(Hls.Events[e], showTracks);
    hls.on(Hls.Events.ERROR, (_, d) => { if (d.fatal) fail(d.details); });
    hls.loadSource(site.url(playing.entry.url));
    hls.attachMedia(video);
  } else {
    video.src = site.url(playing.entry.url);
    if (position > 0) video.currentTime = position;
  }
  showTracks();
  video.play().catch(() => { /* autoplay may be refused: the controls are there */ });
}

// fail goes on from the next edge, until all have failed.
function fail(why) {
  if (++playing.failures > site.edges.length) {
    say(`cannot play: ${why}`, true);
    return;
  }
  site.next();
  load(playing.entry.duration ? video.currentTime : -1);
}
video.addEventListener('error', () => { if (!hls) fail(video.error.message || 'this browser does not play HLS, and this weir was built without hls.js'); });

const nativeSubtitles = () => [...video.textTracks].filter((t) => t.kind === 'subtitles' || t.kind === 'captions');

function showTracks() {
  const offer = (select, tracks, chosen, least, ...first) => {
    select.replaceChildren(...first, ...tracks.map((t, i) => new Option(t.name || t.label || t.language || `track ${i + 1}`, i)));
    select.value = chosen;
    select.parentNode.hidden = tracks.length < least;
  };
  const sounds = hls ? hls.audioTracks : [...video.audioTracks || []], texts = hls ? hls.subtitleTracks : nativeSubtitles();
  offer($('sound'), sounds, hls ? hls.audioTrack : sounds.findIndex((t) => t.enabled), 2);
  offer($('subtitles'), texts, hls ? hls.subtitleTrack : texts.findIndex((t) => t.mode === 'showing'), 1, new Option('off', -1));
}
for (const list of [video.audioTracks, video.textTracks]) for (const e of ['addtrack', 'change']) list?.addEventListener(e, showTracks);

$('sound').onchange = ({ target }) => {
  const chosen = +target.value;
  if (hls) hls.audioTrack = chosen;
  else [...video.audioTracks].forEach((t, i) => { t.enabled = i === chosen; });
};
$('subtitles').onchange = ({ target }) => {
  const chosen = +target.value;
  if (hls) hls.subtitleTrack = chosen;
  else nativeSubtitles().forEach((t, i) => { t.mode = i === chosen ? 'showing' : 'disabled'; });
};

// Each cue of thumbnails.vtt names a picture, or a part of one: thumbnails/0.jpg#xywh=160,0,160,90.
async function readPictures(film, dir) {
  const answer = await site.get(dir + 'thumbnails.vtt');
  if (!answer) return;
  for (const [, start, uri, box] of (await answer.text()).matchAll(/^([\d:.]+) --> .*\r?\n([^#\s]+)(?:#xywh=([\d,]+))?/gm)) {
    film.pictures.push({
      start: start.split(':').reduce((sum, n) => 60 * sum + +n, 0),
      url: new URL(uri, answer.url).href,
      box: box ? box.split(',').map(Number) : null,
    });
  }
}

async function readChapters(film, dir) {
  const answer = await site.get(dir + 'chapters.json');
  if (!answer) return;
  film.chapters = (await answer.json()).map((c, i) => ({ start: c['start-time'], title: c.titles?.[0]?.title || `Chapter ${i + 1}` }));
  if (playing !== film) return;
  $('chapters').replaceChildren(...film.chapters.map((c) =>
    element('button', { onclick() { video.currentTime = c.start; } }, `${clock(c.start)} ${c.title}`)));
}

function preview(time) {
  const picture = playing.pictures.findLast((p) => p.start <= time), chapter = playing.chapters.findLast((c) => c.start <= time);
  $('picture').hidden = !picture;
  if (picture) {
    const [x, y, width, height] = picture.box || [0, 0, 160, 90];
    Object.assign($('picture').style, {
      width: width + 'px', height: height + 'px', backgroundImage: `url("${CSS.escape(picture.url)}")`,
      backgroundPosition: `${-x}px ${-y}px`, backgroundSize: picture.box ? 'auto' : 'cover',
    });
  }
  $('moment').textContent = clock(time) + (chapter ? ' ' + chapter.title : '');
  $('preview').hidden = false;
  const half = $('preview').offsetWidth / 2, width = $('bar').clientWidth;
  $('preview').style.left = Math.max(half, Math.min(width - half, width * time / $('seek').max)) + 'px';
}

let dragging = false;
$('seek').onpointermove = (e) => { if (!dragging) preview($('seek').max * Math.max(0, e.offsetX) / $('seek').clientWidth); };
$('seek').oninput = () => { dragging = true; preview(+$('seek').value); };
$('seek').onchange = () => { dragging = false; video.currentTime = +$('seek').value; };
$('seek').onpointerleave = $('seek').onblur = () => { dragging = false; $('preview').hidden = true; };
video.addEventListener('timeupdate', () => {
  if (!dragging) $('seek').value = video.currentTime;
  const current = playing.chapters.findLastIndex((c) => c.start <= video.currentTime);
  [...$('chapters').children].forEach((button, i) => { button.ariaCurrent = i === current; });
});
video.addEventListener('playing', () => { playing.failures = 0; });
