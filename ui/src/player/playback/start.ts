// What makes hls.js start soon: a first variant that suits the line, and requests that it would make only later.

import type Hls from "hls.js";
import type { HlsConfig } from "hls.js";
import { isWaiting, takeOrFetch } from "../service/ahead.ts";
import { abortAfter } from "../service/problem.ts";
import { sleep } from "../service/site.ts";
import type { Device } from "./device.ts";
import { isCached, type Line, timesOf } from "./line.ts";
import { type Opening, openingOf } from "./opening.ts";
import { continuing, type Piece } from "./pieces.ts";
import { withSession } from "./session.ts";
import { lowestVariant } from "./variants.ts";

// Two settings keep their defaults on purpose:
// - maxLiveSyncPlaybackRate changes the rate three times a second, and each change adds about 20 ms of latency.
// - With a backBufferLength, hls.js 1.7.4 forgets which parts it has, and stalls about once a minute.
export function quickStart(line: Line): Partial<HlsConfig> {
  return {
    // Fragmented MP4 passes through unchanged, and a worker takes a tenth of a second to start.
    enableWorker: false,
    // Otherwise hls.js loads the first segment twice.
    testBandwidth: false,
    // The first segment need not wait until the video element is ready for it.
    startFragPrefetch: true,
    // The first variant loads in a third of its duration, and is no large one, in case the line has changed.
    ...(line.rate && { abrEwmaDefaultEstimate: Math.min(line.rate / 3, 3.2e6) }),
  };
}

/**
 * Has a video whose buffer is empty, as after a seek, continue with a variant that loads in a third of its duration.
 * hls.js would allow the whole duration, up to four seconds.
 */
export function seekQuickly(hls: Hls) {
  const { Events } = hls.constructor as typeof Hls;
  // The setting also bounds the first variant, which has been chosen by now.
  hls.once(Events.FRAG_BUFFERED, () => {
    // If no variant is quick enough, hls.js takes the lowest of all, and keeps that one's codec and range.
    const families = new Set(hls.levels.map((level) => `${level.codecSet} ${level.videoRange}`));
    const segment = hls.latestLevelDetails?.targetduration;
    if (segment && families.size === 1) hls.config.maxStarvationDelay = Math.max(segment / 3, 1);
  });
}

/** Tells hls.js what is known of the line, and the line of each segment that hls.js loads. */
export function measureLine(hls: Hls, line: Line, device: Device) {
  const { Events } = hls.constructor as typeof Hls;
  // hls.js has chosen its first variant. With the low estimate, it would give that up at the slightest delay.
  hls.once(Events.LEVEL_LOADING, () => {
    if (line.rate) hls.bandwidthEstimate = line.rate;
  });
  let kept = -Infinity;
  hls.on(Events.FRAG_LOADED, (_, { frag, part, networkDetails }) => {
    if (frag.type !== "main") return;
    const { loaded, loading } = (part ?? frag).stats;
    const url = networkDetails instanceof Response ? networkDetails.url : (networkDetails?.responseURL ?? "");
    if (isCached(url)) return;
    // A short download fits between two ticks of the device's timer, so the seconds before it count too.
    const busy = device.delayWithin((loading.end - loading.start) / 1000 + 2);
    line.loaded(loaded, timesOf(url) ?? loading, part ? "part" : "segment", busy);
    if (loading.end - kept < 2000) return;
    kept = loading.end;
    line.keep();
  });
}

type Loader = HlsConfig["loader"];

export interface Fetched {
  url: string;
  data: string | ArrayBuffer;
  arrived: number;
  /** The CMSD-Dynamic field of a multivariant playlist or an MPD. */
  cmsd?: string | null;
}

/** A line that needs so many seconds more for the engine than for main.js is a weak one. */
const engineIsLate = 0.2;

export const withoutCMCD = (url: string) => url.replace(/([?&])CMCD=[^&]*&?/, "$1").replace(/[?&]$/, "");

/** Returns a successful response. hls.js repeats a request that has failed, and so learns why. */
async function fetchForEngine(url: string, headers?: HeadersInit) {
  const response = await takeOrFetch(withSession(url), { headers, signal: abortAfter(10) }).catch(() => undefined);
  return response?.ok ? response : undefined;
}

/** Responses that hls.js has yet to ask for. It receives each of them once. */
export class HeadStart {
  readonly #responses = new Map<string, Promise<Fetched | undefined>>();
  readonly #pieces = new Map<string, Piece>();

  #playlists: string[] = [];
  #hasEngine = false;

  /** Takes the multivariant playlist. `adapts` says that this is a channel whose start the line decides. */
  constructor(url: string, coming: Promise<Fetched | undefined>, adapts: boolean) {
    this.#responses.set(withoutCMCD(url), coming);
    const late = sleep(engineIsLate);
    coming.then(async (top) => {
      if (!top) return;
      const { bitrate, playlists } = lowestVariant(`${top.data}`, top.url);
      // If the playlist comes before the engine, the line is slow, and the lowest variant likely.
      const likely = playlists.filter((playlist) => !this.#hasEngine || isWaiting(withSession(playlist)));
      this.#playlists = [url, ...likely];
      const fetched = await Promise.all(likely.map((playlist) => this.#request(playlist, "text")));
      const [main, audio] = fetched.map((playlist) => playlist && { url: playlist.url, text: `${playlist.data}` });
      await late;
      if (adapts && main && !this.#hasEngine) this.#requestMedia(openingOf(bitrate, main, audio));
    });
  }

  /** These follow the engine on the line without a pause, and arrive while the browser runs it. */
  #requestMedia(tracks: Opening[]) {
    for (const { init, segment, bytes } of tracks) {
      this.#request(init, "arrayBuffer");
      this.#pieces.set(segment, { bytes, response: fetchForEngine(segment, { Range: `bytes=0-${bytes - 1}` }) });
    }
  }

  /** Serves an instance of hls.js that has `loader`. */
  attach(hls: Hls) {
    this.#hasEngine = true;
    const { Events } = hls.constructor as typeof Hls;
    // A playlist that hls.js has not started with would be stale by the time that it wants it.
    hls.once(Events.LEVEL_UPDATED, () => {
      for (const url of this.#playlists) this.#responses.delete(withoutCMCD(url));
    });
    this.#requestAudio(hls);
  }

  /** hls.js requests a channel's first audio segment only when it has the video. This requests both together. */
  #requestAudio(hls: Hls) {
    const { Events } = hls.constructor as typeof Hls;
    let hasStartPosition = false;
    let requested = false;
    const request = () => {
      const details = hls.audioTracks[hls.audioTrack]?.details;
      if (requested || !hasStartPosition || !details?.live || hls.lowLatencyMode) return;
      requested = true;
      const position = hls.startPosition;
      const audio = details.fragments.find((fragment) => fragment.end > position);
      for (const file of [audio?.initSegment, audio]) {
        if (file && !file.gap && !file.byteRange.length && !this.#has(file.url)) this.#request(file.url, "arrayBuffer");
      }
    };
    hls.once(Events.FRAG_LOADING, () => {
      hasStartPosition = true;
      request();
    });
    hls.once(Events.AUDIO_TRACK_UPDATED, request);
  }

  /** Returns a loader for hls.js that is like `base`, but takes these responses. */
  loader(base: Loader): Loader {
    const responses = this.#responses;
    // hls.js would load a playlist of a few seconds ago again, and then start with other media than those on their way.
    const arrivalOf = (response: Fetched) => (this.#pieces.size ? performance.now() : response.arrived);
    const takePiece = (url: string) => {
      const piece = this.#pieces.get(withoutCMCD(url));
      this.#pieces.delete(withoutCMCD(url));
      return piece;
    };
    return class extends continuing(base, takePiece) {
      #wanted = true;

      load(...[context, config, callbacks]: Parameters<InstanceType<Loader>["load"]>) {
        const coming = responses.get(withoutCMCD(context.url));
        if (!coming) return super.load(context, config, callbacks);
        responses.delete(withoutCMCD(context.url));
        coming.then((response) => {
          if (!this.#wanted) return;
          if (!response) return super.load(context, config, callbacks);
          const arrived = arrivalOf(response);
          const size = typeof response.data === "string" ? response.data.length : response.data.byteLength;
          Object.assign(this.stats, {
            loading: { start: arrived, first: arrived, end: arrived },
            loaded: size,
            total: size,
          });
          callbacks.onProgress?.(this.stats, context, response.data, null);
          callbacks.onSuccess(response, this.stats, context, null);
        });
        // The base class tells hls.js of an abort through these.
        Object.assign(this, { context, callbacks });
      }

      abort() {
        this.#wanted = false;
        super.abort();
      }

      destroy() {
        this.#wanted = false;
        super.destroy();
      }
    };
  }

  #has(url: string) {
    return this.#responses.has(url) || this.#pieces.has(url);
  }

  #request(url: string, as: "text" | "arrayBuffer") {
    const read = async () => {
      const response = await fetchForEngine(url);
      return response && { url: response.url, data: await response[as](), arrived: performance.now() };
    };
    const coming = read().catch(() => undefined);
    this.#responses.set(withoutCMCD(url), coming);
    return coming;
  }
}
