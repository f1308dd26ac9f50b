// Loads a live channel's segments from the edge while a CDN holds them up. A CDN does that for some seconds after edges
// were lost, since it still tries to pull from those.

import type Hls from "hls.js";
import type { FragmentLoaderContext, LoaderContext } from "hls.js";
import type { Playback } from "../playback/playback.ts";
import { sleep } from "../service/site.ts";
import { responds } from "./search.ts";

/** A response has to begin within so many seconds. That includes a redirect, a new connection and the CDN's pull. */
const patience = 1.5;
/** The player then stays at the edge for so many milliseconds, which are few since that may be full. */
const bypassFor = 5000;
/** After so many late segments in a row the player reports the CDN, which may be broken only where the viewers are. */
const reportFrom = 3;

/** Acts for as long as hls lives. */
export function bypassSlowCDN(hls: Hls, playback: Playback) {
  const { xhrSetup } = hls.config;
  let until = 0;
  let late = 0;
  const bypass = () => {
    until = performance.now() + bypassFor;
  };

  // The edge has to respond, or else it is the edge or the viewer's line that has failed.
  async function watch(xhr: XMLHttpRequest, edge: string) {
    xhr.addEventListener("load", () => {
      if (xhr.status < 300) late = 0;
      else if (xhr.status >= 500 && !xhr.responseURL.startsWith(`${edge}/`)) bypass();
    });
    xhr.addEventListener("error", async () => (await responds(edge)) && bypass());
    const isWaiting = () => xhr.readyState === xhr.OPENED;
    await sleep(patience);
    if (!isWaiting() || !(await responds(edge)) || !isWaiting()) return;
    bypass();
    late++;
    if (late >= reportFrom) playback.reports.error("fragLoadTimeOut");
    // Without a position hls.js would continue at the live edge, and leave a hole in the buffer.
    const position = hls.hasEnoughToStart ? playback.video.currentTime : hls.config.startPosition;
    hls.stopLoad();
    hls.startLoad(position);
  }

  hls.config.xhrSetup = (xhr, url, context) => {
    const direct = hls.latestLevelDetails?.live ? atEdge(url, context, playback.source.url) : undefined;
    if (direct && performance.now() < until) {
      xhr.open("GET", direct);
      return xhrSetup?.(xhr, direct.href, context);
    }
    if (direct) watch(xhr, direct.origin);
    return xhrSetup?.(xhr, url, context);
  };
}

/** Returns the URL at which the edge itself sends a segment, or nothing for what no CDN of weir's sends. */
function atEdge(url: string, context: LoaderContext, title: string): URL | undefined {
  const { frag, part } = context as Partial<FragmentLoaderContext>;
  if (!frag || part || frag.sn === "initSegment") return undefined;
  const playlist = new URL(frag.baseurl);
  let segment = new URL(url, playlist);
  // Edges keep the title's path, and a CDN keeps its end. Other hosts are those of adverts, or of another maker's origin.
  if (!playlist.pathname.startsWith(directoryOf(title))) return undefined;
  if (segment.origin !== playlist.origin) {
    const directory = directoryOf(segment);
    if (!playlist.searchParams.has("weir_cdn") || directory === "/") return undefined;
    if (!directoryOf(playlist).endsWith(directory)) return undefined;
    // The playlist's URL has the viewer's credential, in its path or in its query.
    segment = new URL(segment.pathname.slice(directory.length) + playlist.search, playlist);
  }
  segment.search += `${segment.search && "&"}weir_direct=1`;
  return segment;
}

const directoryOf = (url: URL | string) => new URL(".", url).pathname;
