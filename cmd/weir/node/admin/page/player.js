// The player, and the pictures in the list. The browser decodes both from what the node serves below
// page/live/, so no node decodes anything for the page.
import { $, fill } from './dom.js';
import { authorization } from './api.js';
import * as f from './format.js';

const pictureLife = 30000, pictureTimeout = 8000, maxPictures = 200;
const sourceOf = name => `page/live/${encodeURIComponent(name)}/index.m3u8`;

let library; // hls.js is large: it is loaded when it is first needed
const load = () => library ??= import('./hls.min.js').then(() => window.Hls.isSupported() ? window.Hls : null, () => null);

function attach(Hls, video, name, options) {
  const hls = new Hls({
    enableWorker: false, lowLatencyMode: false, backBufferLength: 30, ...options,
    xhrSetup(xhr, url) {
      // A playlist may name any URL. The token goes only with requests for media.
      if (!url.startsWith(new URL('page/live/', location).href)) throw new Error('the playlist names another host or path');
      xhr.open('GET', url);
      if (authorization()) xhr.setRequestHeader('Authorization', authorization());
    },
  });
  hls.loadSource(new URL(sourceOf(name), location).href);
  hls.attachMedia(video);
  return hls;
}

let playing = { name: '' };

// play plays a channel; '' stops. It begins anew when a channel that was over goes on, since hls.js has
// stopped loading its playlists then.
export async function play(name, over) {
  const resumed = playing.over && !over;
  playing.over = over;
  if (name === playing.name && !resumed) return;
  playing.hls?.destroy();
  clearTimeout(playing.retry);
  const mine = playing = { name, over }, video = $('video'), say = text => fill($('playing'), text);
  video.hidden = !name;
  say(name && 'Loading…');
  if (!name) return;
  const Hls = await load();
  if (playing !== mine) return;
  if (!Hls) {
    video.hidden = true;
    say('No player: this binary was built without hls.js, or this browser has no Media Source Extensions.');
    return;
  }
  const hls = mine.hls = attach(Hls, video, name, { capLevelToPlayerSize: true });
  hls.on(Hls.Events.FRAG_CHANGED, () => say(`${video.videoWidth ? `${video.videoWidth}×${video.videoHeight}` : 'Sound'}, ${f.seconds(hls.latency || NaN)} behind the origin. You are not counted as a viewer.`));
  hls.on(Hls.Events.ERROR, (_, e) => {
    if (!e.fatal) return;
    say(`It does not play (${e.details}). The page tries again.`);
    clearTimeout(mine.retry);
    mine.retry = setTimeout(() => { play(''); play(name); }, 5000);
  });
  video.play().catch(() => { /* the browser wants a click on the player first */ });
}

const pictures = new Map(); // by channel, the oldest first: {at, image}; without image none could be taken
const painted = new WeakMap(); // the image in each canvas of the list
let taking = false;

// showPictures paints the list's pictures, and renews the oldest one that is in sight, one at a time.
export async function showPictures() {
  const all = [...document.querySelectorAll('canvas[data-picture]')];
  for (const canvas of all) {
    const image = pictures.get(canvas.dataset.picture)?.image;
    if (painted.get(canvas) === image) continue;
    painted.set(canvas, image);
    canvas.getContext('2d').clearRect(0, 0, canvas.width, canvas.height);
    if (image) canvas.getContext('2d').drawImage(image, 0, 0);
  }
  if (taking || document.hidden) return;
  const taken = name => pictures.get(name)?.at ?? 0;
  const [name] = all.filter(inSight).map(c => c.dataset.picture).filter(name => name !== '/' && Date.now() - taken(name) > pictureLife).sort((a, b) => taken(a) - taken(b));
  if (!name) return;
  taking = true;
  const image = await take(name).catch(() => undefined);
  pictures.delete(name);
  pictures.set(name, { at: Date.now() - (image ? 0 : pictureLife / 2), image });
  if (pictures.size > maxPictures) pictures.delete(pictures.keys().next().value);
  taking = false;
  setTimeout(showPictures, 100);
}

function inSight(e) {
  const box = e.getBoundingClientRect();
  return box.bottom > 0 && box.top < innerHeight;
}

// take returns a frame from near the end of a channel's smallest rendition.
async function take(name) {
  const Hls = await load();
  if (!Hls) return undefined;
  const video = Object.assign(document.createElement('video'), { muted: true, playsInline: true });
  const hls = attach(Hls, video, name, { startLevel: 0, liveSyncDurationCount: 1, maxBufferLength: 1, maxMaxBufferLength: 1 });
  hls.autoLevelCapping = 0;
  let timer;
  try {
    await new Promise((resolve, reject) => {
      timer = setTimeout(reject, pictureTimeout);
      video.requestVideoFrameCallback(resolve);
      video.addEventListener('loadeddata', () => video.videoWidth || reject()); // audio only
      hls.on(Hls.Events.ERROR, (_, e) => (e.fatal || e.type === Hls.ErrorTypes.NETWORK_ERROR) && reject());
    });
    const image = Object.assign(document.createElement('canvas'), { width: 144, height: 80 });
    const scale = Math.min(image.width / video.videoWidth, image.height / video.videoHeight), w = video.videoWidth * scale, h = video.videoHeight * scale;
    image.getContext('2d').drawImage(video, (image.width - w) / 2, (image.height - h) / 2, w, h);
    return image;
  } finally {
    clearTimeout(timer);
    hls.destroy();
  }
}
