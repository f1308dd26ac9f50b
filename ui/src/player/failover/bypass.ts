// Loads a live channel's segments from the edge while a CDN holds them up. A CDN does that for some seconds after edges
// were lost, since it still tries to pull from those.

import type Hls from "hls.js";
import type { FragmentLoaderContext, LoaderContext } from "hls.js";
import { sleep } from "../service/site.ts";
import { responds } from "./search.ts";

/** A response has to begin within so many seconds. That includes a redirect, a new connection and the CDN's pull. */
const patience = 1.5;
/** The player then stays at the edge for so many milliseconds, which are few since that may be full. */
const bypassFor = 5000;

/** Acts for as long as hls lives. */
export function bypassSlowCDN(hls: Hls, video: HTMLVideoElement) {
  const { xhrSetup } = hls.config;
  let until = 0;
  const bypass = () => {
    until = performance.now() + bypassFor;
  };

  // The edge has to respond, or else it is the edge or the viewer's line that has failed.
  async function watch(xhr: XMLHttpRequest, edge: string) {
    xhr.addEventListener("load", () => xhr.status >= 500 && !xhr.responseURL.startsWith(`${edge}/`) && bypass());
    xhr.addEventListener("error", async () => (await responds(edge)) && bypass());
    const isWaiting = () => xhr.readyState === xhr.OPENED;
    await sleep(patience);
    if (!isWaiting() || !(await responds(edge)) || !isWaiting()) return;
    bypass();
    // Without a position hls.js would continue at the live edge, and leave a hole in the buffer.
    const position = hls.hasEnoughToStart ? video.currentTime : hls.config.startPosition;
    hls.stopLoad();
    hls.startLoad(position);
  }

  hls.config.xhrSetup = (xhr, url, context) => {
    const direct = hls.latestLevelDetails?.live ? atEdge(url, context) : undefined;
    if (direct && performance.now() < until) {
      xhr.open("GET", direct);
      return xhrSetup?.(xhr, direct.href, context);
    }
    if (direct) watch(xhr, direct.origin);
    return xhrSetup?.(xhr, url, context);
  };
}

/** Returns the URL at which the edge itself sends a segment, or nothing for what no CDN of weir's sends. */
function atEdge(url: string, context: LoaderContext): URL | undefined {
  const { frag, part } = context as Partial<FragmentLoaderContext>;
  if (!frag || part || frag.sn === "initSegment") return undefined;
  const playlist = new URL(frag.baseurl);
  let segment = new URL(url, playlist);
  if (segment.origin !== playlist.origin) {
    if (!playlist.searchParams.has("weir_cdn")) return undefined;
    // The playlist's URL has the viewer's credential, in its path or in its query.
    const name = segment.pathname.slice(segment.pathname.lastIndexOf("/") + 1);
    segment = new URL(name + playlist.search, playlist);
  }
  segment.search += `${segment.search && "&"}weir_direct=1`;
  return segment;
}
