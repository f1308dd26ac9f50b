// What the player page tells its edge about the playback: CMCD version 2 (CTA-5004-B).
// hls.js says with each request who it is and what it loads. It knows nothing of the first frame,
// of latency or of the length of a stall, and Chromium's own player says nothing at all: the page
// sends those as event reports.
'use strict';

// One for all instances of hls.js, so that a viewer who goes on from another edge stays the same.
const sid = Array.from(crypto.getRandomValues(new Uint8Array(16)), (b) => b.toString(16).padStart(2, '0')).join('');

// Without bs and sta, by which hls.js takes each seek for a stall.
const cmcdConfig = () => session.cmcd && { cmcd: { version: 2, sessionId: sid, includeKeys: ['bl', 'br', 'd', 'mtp', 'ot', 'sf', 'sid', 'st', 'su'] } };

let stalledAt = null; // since when playback stands for want of media

// report sends one event to the edge that the page plays from. Values are written as they are.
function report(event, more) {
  if (!session || !session.cmcd || !state.edge) return;
  const level = hls && hls.levels[hls.currentLevel];
  const data = {
    bg: document.hidden,
    br: level && `(${Math.round(level.bitrate / 1000)};v)`,
    e: event,
    ltc: state.latency > 0 && Math.round(1000 * state.latency),
    // The requests of a native player have no sid. With one here the edge would see two viewers.
    sid: state.engine !== 'native' && `"${sid}"`,
    sta: stalledAt !== null ? 'r' : !everPlayed ? 's' : video.paused ? 'a' : 'p',
    ts: Date.now(),
    v: 2,
    ...more,
  };
  const body = Object.keys(data).sort().filter((k) => data[k]).map((k) => (data[k] === true ? k : `${k}=${data[k]}`)).join(',');
  const playlist = new URL(state.edge + session.path);
  fetch(new URL('_cmcd' + playlist.search, playlist), { method: 'POST', headers: { 'Content-Type': 'application/cmcd' }, body })
    .catch(() => { /* the edge may be gone just now; the player will tell */ });
}

const reportFirstFrame = (seconds) => report('ps', { msd: Math.max(1, Math.round(1000 * seconds)), sta: 'p' });
const reportError = (code) => report('e', { ec: `(${JSON.stringify(code)})` });

function reportStall() {
  if (stalledAt !== null) return;
  stalledAt = performance.now();
  report('ps');
}

// reportPlaying ends a stall, if there is one. An edge counts stalls only of a player that has
// told it that it plays, so it is sent after a move to another edge too.
function reportPlaying() {
  const bsd = stalledAt !== null && `(${Math.max(1, Math.round(performance.now() - stalledAt))})`;
  stalledAt = null;
  report('ps', { bsd });
}

// reportRegularly keeps bitrate and latency up to date.
const reportRegularly = () => setInterval(() => { if (everPlayed && wanted) report('t'); }, 5000);
