// Keeps the viewer's credential from an edge that has sent nothing for a minute, as after a pause or in standby. Its
// address may have passed to a stranger. The picture and the buffer stay, until the title resumes at the page's address.

import type Hls from "hls.js";
import type { FragmentLoaderContext } from "hls.js";
import { loadShaka } from "../page/scripts.ts";
import type { Shaka } from "../playback/dash.ts";
import type { Playback } from "../playback/playback.ts";
import { sleep } from "../service/site.ts";
import { findSite, lease, responds } from "./search.ts";

/** A title may play from its buffer for minutes. Its edge is then asked for the time after so many seconds. */
const renewAfter = 15;

export class Lease {
  readonly playback: Playback;
  /** When each host last responded in this load. That is by the wall clock, since timers stop in standby. */
  readonly #heard = new Map<string, number>();
  /** The edge that has sent the last media playlist or segment, which steering may have changed. */
  #serving: string | undefined;
  #expired = false;
  #busy = false;
  /** The position at the last check, and the time of that. */
  #checked = { position: 0, at: 0 };

  constructor(playback: Playback) {
    this.playback = playback;
  }

  /** Guards the playback until it ends. */
  guard() {
    const { playback } = this;
    const { video, lifetime } = playback;
    playback.hasLostEdge = () => this.#check();
    lifetime.atEnd(playback.hls.subscribe((hls) => (hls ? this.#guardHLS(hls) : this.#reset())));
    lifetime.atEnd(playback.shaka.subscribe((shaka) => (shaka ? this.#guardDASH(shaka) : this.#reset())));
    lifetime.on(video, "emptied", () => playback.native && this.#reset());
    for (const type of ["play", "seeking", "timeupdate"]) lifetime.on(video, type, () => this.#tick());
    lifetime.every(250, () => this.#tick());
  }

  #reset() {
    this.#heard.clear();
    this.#serving = undefined;
    this.#expired = false;
  }

  /** Returns the seconds since an edge responded. The page's own address needs no lease. */
  #silence(edge: string | undefined) {
    if (!edge || edge === location.origin) return 0;
    const heard = this.#heard.get(edge) ?? Date.now();
    this.#heard.set(edge, heard);
    return (Date.now() - heard) / 1000;
  }

  /** Returns whether the lease has expired. Each request asks, since after standby it may come before any timer. */
  #check() {
    const { playback } = this;
    if (playback.native && this.#hasPlayedUnwatched()) this.#heard.clear();
    this.#expired ||= this.#silence(this.#serving ?? playback.edge) > lease;
    if (this.#expired) playback.forgetEdge();
    else if (this.#silence(playback.edge) > lease) playback.edge = this.#serving;
    return this.#expired;
  }

  /** Returns whether the title has played on while the page was suspended, as it does over AirPlay. */
  #hasPlayedUnwatched() {
    const before = this.#checked;
    this.#checked = { position: this.playback.video.currentTime, at: Date.now() / 1000 };
    const elapsed = this.#checked.at - before.at;
    const played = this.#checked.position - before.position;
    return elapsed > renewAfter && Math.abs(elapsed - played) < elapsed / 10;
  }

  #hear(url: string, serves = false) {
    if (this.#check()) return;
    const { origin, pathname } = new URL(url);
    this.#heard.set(origin, Date.now());
    // An edge keeps the path, unlike the hosts that another maker's origin may name.
    if (serves && pathname.startsWith(new URL(".", this.playback.source.url).pathname)) this.#serving = origin;
  }

  async #tick() {
    const { video, edge } = this.playback;
    const hls = this.playback.hls.value;
    const expired = this.#check();
    if (expired && hls?.loadingEnabled) hls.stopLoad();
    // A load in a pause would blank the picture, and might take the stream from the viewer's other device.
    if (this.#busy || (video.paused && !video.seeking)) return;
    const used = this.#serving ?? edge;
    if (!expired && this.#silence(used) < renewAfter) return;
    this.#busy = true;
    if (expired) await this.#resume();
    else if (used && (await responds(used))) this.#hear(used);
    await sleep(1);
    this.#busy = false;
  }

  /** While the viewer's line is down, the buffer plays on. Only a load stops the requests of a native player. */
  async #resume() {
    if ((this.playback.native || (await findSite())) && this.#expired) this.playback.load();
  }

  #guardHLS(hls: Hls) {
    const { xhrSetup } = hls.config;
    hls.config.xhrSetup = (xhr, url, context) => {
      if (this.#check()) return new Promise(() => {});
      xhr.addEventListener("load", () => {
        if (xhr.status >= 300) return;
        const { frag } = context as Partial<FragmentLoaderContext>;
        // A CDN keeps the path too. So a segment counts for the host that was asked, if that has sent its playlist.
        if (frag) this.#hear(url, frag.baseurl.startsWith(`${new URL(url).origin}/`));
        else this.#hear(xhr.responseURL, `${context.type}` === "level");
      });
      return xhrSetup?.(xhr, url, context);
    };
  }

  async #guardDASH(shaka: Shaka) {
    const { SEGMENT } = (await loadShaka()).net.NetworkingEngine.RequestType;
    const network = shaka.getNetworkingEngine();
    network?.registerResponseFilter((type, { uri, originalUri }) => {
      // The edge may have redirected a segment to a CDN.
      if (type === SEGMENT) this.#hear(originalUri, true);
      else this.#hear(uri);
    });
    network?.registerRequestFilter(async () => {
      if (!this.#check()) return;
      // An error would end the playback now, and Shaka cannot be destroyed while a filter waits.
      while (this.playback.shaka.value === shaka) await sleep(0.1);
      throw new Error("the lease of the edge has expired");
    });
  }
}
