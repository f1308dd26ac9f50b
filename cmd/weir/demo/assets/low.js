// What the player page does otherwise in low latency: how hls.js is set up, and the figures.
'use strict';

// What a provider would ask of hls.js. How far behind the live edge it plays is the server's
// PART-HOLD-BACK: liveSyncDuration and its like would take that from it.
const lowLatencyConfig = {
  lowLatencyMode: true,
  // Fragmented MP4 goes through as it is: a worker would have nothing to do, and two of them
  // take a tenth of a second to start, on a busy machine half a second.
  enableWorker: false,
  // The first segment need not be loaded twice to know a bandwidth: adaptation learns it soon.
  testBandwidth: false,
  // maxLiveSyncPlaybackRate stays 1. hls.js plays faster only while more than a second is
  // buffered, which with parts of a third of a second is so and not so three times a second,
  // and each change of the rate costs some 20 ms: measured, latency went up from 1.10 to 1.33 s
  // by it. keepUp plays faster in one go.
  // After each stall hls.js plays that much later, for good: a second would be two thirds more.
  liveSyncOnStallIncrease: 0.25,
  // backBufferLength stays at its default, for ever: browsers make room themselves. When hls.js
  // 1.7.4 takes away what was played while a part is on its way into the buffer, it forgets
  // which parts of that segment it has and stalls for two segments, about once a minute.
};

const quantile = (sorted, q) => sorted.length ? sorted[Math.min(sorted.length - 1, Math.floor(q * sorted.length))] : null;

const settling = 5000; // ms, within which a start may be put right by a step
let startedAt = 0;     // when hls.js began to load
let late = 0;          // for how many figures in a row the picture was too late to catch up

// began is called for each hls.js that begins to load.
function began(hls) {
  hls.on(Hls.Events.MANIFEST_LOADING, () => { startedAt = performance.now(); late = 0; video.playbackRate = 1; });
}

// showLowLatency fills in the figures of the last minute: trace has one pair of latency and
// buffer each 250 ms.
function showLowLatency(trace, top) {
  const seconds = (v) => (v === null || v === undefined ? '–' : v.toFixed(2) + ' s');
  const sorted = trace.map((h) => h[0]).filter((v) => v !== null).sort((a, b) => a - b);
  state.p50 = quantile(sorted, 0.5);
  state.p95 = quantile(sorted, 0.95);
  const details = hls && hls.latestLevelDetails;
  state.target = hls ? hls.targetLatency : null;
  state.partTarget = details && details.partTarget || null;
  $('p50').textContent = seconds(state.p50);
  $('p95').textContent = seconds(state.p95);
  $('target').textContent = seconds(state.target);
  $('part').textContent = details && !state.partTarget ? 'no parts' : state.partTarget ? state.partTarget.toFixed(3) + ' s' : '–';
  $('rate').textContent = video.playbackRate.toFixed(2);
  const y = state.target === null ? -1 : (78 - 76 * state.target / top).toFixed(1);
  $('line-target').setAttribute('y1', y);
  $('line-target').setAttribute('y2', y);

  if (details && details.live && everPlayed && !video.paused && !video.seeking) keepUp(details);
}

// keepUp does what hls.js leaves to the page.
function keepUp(details) {
  const behind = hls.latency - hls.targetLatency;
  // It begins where live was when it asked for the first part, and stays as late as its start
  // took. A moment later the buffer reaches far enough to go to where live is now: one step in
  // the first seconds, which looks like the start itself. Later, playing faster has to do.
  if (performance.now() - startedAt < settling) {
    if (behind > 0.1 && state.buffer > behind + 0.6) video.currentTime += behind;
    return;
  }
  // What a pause or a stall cost is made good by playing a little faster, which nobody hears.
  if (video.playbackRate > 1) {
    if (behind < 0.05 || state.buffer < 0.4) video.playbackRate = 1;
    return;
  }
  late = behind > 0.25 ? late + 1 : 0;
  if (late < 8) return; // two seconds on end: no figure of the moment
  late = 0;
  // Whoever is too late for that, as after the laptop slept, jumps.
  if (behind > details.targetduration && hls.liveSyncPosition) video.currentTime = hls.liveSyncPosition;
  else if (state.buffer > 0.6) video.playbackRate = 1.1;
}
