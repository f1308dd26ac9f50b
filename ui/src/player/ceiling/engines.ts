// Keeps hls.js and Shaka below the ceiling. They switch with their next request and keep their buffer, so nothing stalls.
// A quality that the viewer has chosen stays marked in the menu, and returns when the ceiling allows it.

import type Hls from "hls.js";
import { loadShaka } from "../page/scripts.ts";
import type { Shaka } from "../playback/dash.ts";
import type { Fetched } from "../playback/start.ts";
import { Ceiling, field } from "./ceiling.ts";

/** Call it before hls loads its source. `first` is the multivariant playlist, if the page's request for it succeeds. */
export function limitHLS(hls: Hls, first: Promise<Fetched | undefined>) {
  const { Events, prototype } = hls.constructor as typeof Hls;
  let chosen = hls.manualLevel;
  const ceiling = new Ceiling(() => {
    if (!hls.media) return;
    const allowed = limit(hls.loadLevel);
    if (!hls.autoLevelEnabled) hls.loadLevel = limit(chosen);
    // hls.js keeps its first level until it has a segment of it.
    else if (!hls.hasEnoughToStart && allowed < hls.loadLevel) hls.nextLoadLevel = allowed;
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
  // This runs before hls.js gets that playlist, and so before it chooses its first level.
  first.then((top) => top && ceiling.note(top.url, top.cmsd));
  hls.on(Events.MANIFEST_LOADED, note);
  hls.on(Events.LEVEL_LOADED, note);
  hls.on(Events.FRAG_LOADED, note);
}

type VideoTrack = Parameters<Shaka["selectVideoTrack"]>[0];

/** Await it before Shaka loads. `first` is the MPD, if the page has it already. */
export async function limitDASH(shaka: Shaka, first: Fetched | undefined, isCurrent: () => boolean) {
  const { MANIFEST, SEGMENT } = (await loadShaka()).net.NetworkingEngine.RequestType;
  if (!isCurrent()) return;
  const select = shaka.selectVideoTrack.bind(shaka);
  let chosen: VideoTrack | undefined;
  const ceiling = new Ceiling(() => {
    if (!isCurrent()) return;
    // Shaka empties its buffer for its other restrictions, and fails if no variant meets those.
    shaka.configure("abr.restrictions.maxBandwidth", ceiling.rate);
    // After a failed request Shaka would avoid that rendition, and take one above the ceiling. Undefined is its default.
    shaka.configure({ streaming: { maxDisabledTime: ceiling.rate < Infinity ? 0 : undefined } });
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
  if (first) ceiling.note(first.url, first.cmsd);
}
