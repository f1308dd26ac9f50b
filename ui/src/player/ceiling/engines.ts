// Keeps hls.js and Shaka below the ceiling. They switch with their next request and keep their buffer, so nothing stalls.
// A quality that the viewer has chosen stays marked in the menu, and returns when the ceiling allows it.

import type Hls from "hls.js";
import { loadShaka } from "../page/scripts.ts";
import type { Shaka } from "../playback/dash.ts";
import type { Playback } from "../playback/playback.ts";
import { Ceiling, field } from "./ceiling.ts";

const obeying = new WeakSet<Playback>();

/** Has each engine of a playback obey its edge. */
export function obeyCeiling(playback: Playback | undefined) {
  // The main.js of 1.0.0 has no atEdge, and does not lend all the modules that this needs.
  if (!playback?.atEdge || obeying.has(playback)) return;
  obeying.add(playback);
  playback.lifetime.atEnd(playback.hls.subscribe((hls) => hls && limitHLS(hls)));
  playback.lifetime.atEnd(playback.shaka.subscribe((shaka) => shaka && limitDASH(shaka, playback)));
}

function limitHLS(hls: Hls) {
  const { Events, prototype } = hls.constructor as typeof Hls;
  let chosen = hls.manualLevel;
  const ceiling = new Ceiling(() => {
    if (hls.media && !hls.autoLevelEnabled) hls.loadLevel = limit(chosen);
  });
  const limit = (level: number) => {
    const above = hls.levels.findIndex(({ bitrate }, i) => i > 0 && bitrate > ceiling.rate);
    return above < 0 ? level : Math.min(level, above - 1);
  };
  Object.defineProperties(hls, {
    // autoLevelCapping belongs to the cap by the player's size, which would overwrite a ceiling.
    maxAutoLevel: { get: () => limit(Reflect.get(prototype, "maxAutoLevel", hls)) },
    // The menu sets this.
    nextLevel: {
      get: () => Reflect.get(prototype, "nextLevel", hls),
      set(level: number) {
        chosen = level;
        Reflect.set(prototype, "nextLevel", limit(level), hls);
      },
    },
  });
  const note = (_: unknown, { networkDetails: xhr }: { networkDetails: unknown }) => {
    if (!(xhr instanceof XMLHttpRequest)) return; // Only the start has other requests.
    // Browsers log an error if a page asks for a field that another host does not expose.
    const isExposed = xhr.getAllResponseHeaders().includes(`${field}:`);
    ceiling.note(xhr.responseURL, isExposed ? xhr.getResponseHeader(field) : null);
  };
  hls.on(Events.LEVEL_LOADED, note);
  hls.on(Events.FRAG_LOADED, note);
}

type VideoTrack = Parameters<Shaka["selectVideoTrack"]>[0];

async function limitDASH(shaka: Shaka, playback: Playback) {
  const { MANIFEST, SEGMENT } = (await loadShaka()).net.NetworkingEngine.RequestType;
  const isCurrent = () => playback.shaka.value === shaka;
  if (!isCurrent()) return;
  const select = shaka.selectVideoTrack.bind(shaka);
  let chosen: VideoTrack | undefined;
  const ceiling = new Ceiling(() => {
    if (!isCurrent()) return;
    // Shaka empties its buffer for its other restrictions, and fails if no variant meets those.
    shaka.configure("abr.restrictions.maxBandwidth", ceiling.rate);
    if (chosen && !shaka.getConfiguration().abr.enabled) select(limit(chosen));
  });
  const limit = (track: VideoTrack) => {
    const audio = shaka.getVariantTracks().find((variant) => variant.active)?.audioBandwidth ?? 0;
    const fits = ({ bandwidth }: VideoTrack) => bandwidth + audio <= ceiling.rate;
    const bestFirst = shaka.getVideoTracks().sort((a, b) => b.bandwidth - a.bandwidth);
    return [track, ...bestFirst].find(fits) ?? bestFirst.pop() ?? track;
  };
  // The menu calls this.
  shaka.selectVideoTrack = (track, ...options) => {
    chosen = track;
    select(limit(track), ...options);
  };
  // Shaka itself believes cached responses, and keeps a ceiling when the field is gone.
  shaka.configure("cmsd.applyMaximumSuggestedBitrate", false);
  shaka.getNetworkingEngine()?.registerResponseFilter((type, { uri, headers }) => {
    if (type === MANIFEST || type === SEGMENT) ceiling.note(uri, headers[field]);
  });
}
