// Starts a stream again when its edge has died. It watches only the video element, so it serves all three engines.

import { bufferEnd } from "../playback/buffer.ts";
import type { Playback } from "../playback/playback.ts";
import { sleep } from "../service/site.ts";
import { bypassSlowCDN } from "./bypass.ts";
import { Lease } from "./lease.ts";
import { prepare } from "./prepare.ts";
import { findSite, responds } from "./search.ts";

// All times are in seconds.
/** The edge is suspect when the buffer is shorter than `low`, and has not grown for `still`. */
const low = 3;
const still = 1;
/** It has so long to respond before other addresses are tried. */
const silence = 1.5;
/** An edge that waits for its encoder is asked less and less often, down to this interval. */
const longestPause = 10;
/** By then a weak line has loaded the second segment and the controls. */
const settled = 4;

const hasCDN = () => "cdn" in document.documentElement.dataset;

const followed = new WeakSet<Playback>();

/** Watches a playback until it ends. */
export function follow(playback: Playback) {
  const { video, lifetime } = playback;
  if (followed.has(playback) || lifetime.ended) return;
  followed.add(playback);
  lifetime.every(1000 * settled, () => video.readyState > 2 && prepare(playback));
  new Lease(playback).guard();
  if (hasCDN()) lifetime.atEnd(playback.hls.subscribe((hls) => hls && bypassSlowCDN(hls, playback)));
  watch(playback);
}

async function watch(playback: Playback) {
  const { video, lifetime } = playback;
  const end = () => video.buffered.length && video.buffered.end(video.buffered.length - 1);
  let pause = still;
  while (!lifetime.ended) {
    const { edge } = playback;
    const before = end();
    const isStuck = () => playback.edge === edge && end() === before;
    for (let waited = 0; waited < pause && isStuck(); waited += 0.25) await sleep(0.25);
    const playable = bufferEnd(video) ?? video.currentTime;
    const starves = playable - video.currentTime < low && !(playable > video.duration - 1);
    // With content steering, playback/edges.ts moves hls.js and keeps its buffer.
    const steered = (playback.hls.value?.pathways.length ?? 0) > 1;
    if (!edge || !isStuck() || !starves || steered || !playback.wanted) {
      pause = still;
    } else if ((await isLost(edge)) && isStuck()) {
      pause = still;
      playback.load();
      playback.reports.error("edge lost");
    } else {
      pause = Math.min(2 * pause, longestPause);
    }
  }
}

/** Returns whether an edge is silent while another responds. If all are silent, the viewer's line is down. */
async function isLost(edge: string): Promise<boolean> {
  const alive = responds(edge);
  if (await Promise.race([alive, sleep(silence)])) return false;
  const other = await findSite();
  if (!other || other === edge) return false;
  // If the line has just returned, the edge is about to respond too.
  return !(await Promise.race([responds(edge), sleep(0.5)])) && !(await Promise.race([alive, false]));
}
