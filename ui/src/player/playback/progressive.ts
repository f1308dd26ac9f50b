// Shows a channel's first frame before all of its first segment has come. That segment consists of the channel's
// parts, which can be played one by one. It saves a weak line more than half a second.

import type Hls from "hls.js";
import type { Fragment, FragmentLoaderContext, HlsConfig } from "hls.js";
import type { Engine } from "../page/scripts.ts";
import type { Line } from "./line.ts";

type Loader = HlsConfig["loader"];
type Callbacks = Parameters<InstanceType<Loader>["load"]>[2];

/**
 * The share of the first segment with which the picture starts at least, and for how many segments' durations the
 * first two may load. hls.js abandons a slow download of any variant but the lowest. So only that one starts with about
 * a part, and has its second segment streamed too.
 */
const starts = { lowest: { leastShare: 0.15, durations: 1.5 }, other: { leastShare: 0.4, durations: 1 } };
/** The downloads should take only this share of that time, or the picture would stall. */
const safeShare = 0.6;
/** hls.js gets a segment in pieces of at least so many bytes. */
const step = 4096;

/** Returns callbacks that keep a segment from hls.js until so many bytes of it have come, or all. */
function holding(bytes: number, callbacks: Callbacks): Callbacks {
  const held: Parameters<NonNullable<Callbacks["onProgress"]>>[] = [];
  let lacking = bytes;
  const release = () => {
    for (const piece of held.splice(0)) callbacks.onProgress?.(...piece);
  };
  return {
    ...callbacks,
    onProgress: (...piece) => {
      held.push(piece);
      lacking -= (piece[2] as ArrayBuffer).byteLength;
      if (lacking <= 0) release();
    },
    onSuccess: (...result) => {
      release();
      callbacks.onSuccess(...result);
    },
  };
}

export class FirstSegments {
  readonly broken: () => void;
  /** How many bytes of the first segment hls.js gets at first. */
  #bytes = Infinity;
  /** The segments that hls.js has got in pieces, or is getting so. */
  #streamed: Fragment[] = [];

  /** `broken` is called if hls.js has got only a part of a segment. It would put that in front of the next one. */
  constructor(broken: () => void) {
    this.broken = broken;
  }

  /** Returns a loader that is `usual` but for the first segments. `adapt` is what has made that one from hls.js's own. */
  loader(engine: Engine, usual: Loader, adapt: (base: Loader) => Loader): Loader {
    const segments = this;
    class Streaming extends adapt(engine.FetchLoader) {
      load(...[context, config, callbacks]: Parameters<InstanceType<Loader>["load"]>) {
        const { frag } = context as Partial<FragmentLoaderContext>;
        const bytes = frag && segments.#leastOf(frag);
        if (!frag || bytes === undefined) return super.load(context, { ...config, highWaterMark: Infinity }, callbacks);
        segments.#streamed.push(frag);
        const watched = holding(bytes, callbacks);
        for (const failure of ["onError", "onTimeout", "onAbort"] as const) {
          watched[failure] = (...details: unknown[]) => {
            segments.#lose(frag);
            Reflect.apply(callbacks[failure] ?? (() => {}), callbacks, details);
          };
        }
        super.load(context, { ...config, highWaterMark: step }, watched);
      }
    }
    return new Proxy(usual, { construct: (_, [config]) => new (config.progressive ? Streaming : usual)(config) });
  }

  /** Returns how many bytes of a segment hls.js gets at first, or nothing if it gets the segment whole. */
  #leastOf({ type, sn, level }: Fragment): number | undefined {
    if (sn === "initSegment") return undefined;
    const earlier = this.#streamed.filter((frag) => frag.type === type).length;
    if (type === "audio" && earlier === 0) return 0;
    if (type === "main" && earlier === 0) return this.#bytes;
    return type === "main" && earlier === 1 && level === 0 ? 0 : undefined;
  }

  /** Notes that a download has ended early. */
  #lose(frag: Fragment) {
    this.#streamed = this.#streamed.filter((other) => other !== frag);
    if (frag.stats.chunkCount > 0) queueMicrotask(this.broken);
  }

  /** Serves an instance of hls.js that has `loader`, and knows whether to load parts when its playlist is updated. */
  attach(hls: Hls, line: Line) {
    const { Events } = hls.constructor as typeof Hls;
    hls.once(Events.LEVEL_UPDATED, (_, { details, level }) => {
      if (hls.lowLatencyMode || !details.partTarget || details.encryptedFragments.length) return;
      if (!details.fragments[0]?.initSegment || !line.rate) return;
      const bytesIn = (rate: number) => (rate * details.targetduration) / 8;
      const size = bytesIn(hls.levels[level]?.bitrate ?? Infinity);
      const { leastShare, durations } = level === 0 ? starts.lowest : starts.other;
      this.#bytes = Math.max(leastShare * size, 2 * size - safeShare * durations * bytesIn(line.rate));
      hls.config.progressive = true;
      this.#startWithFirstPiece(hls);
      this.#endAfterSecondSegment(hls);
    });
  }

  /** hls.js would go to its start position only when it has a whole segment. */
  #startWithFirstPiece(hls: Hls) {
    const { Events } = hls.constructor as typeof Hls;
    const seek = () => {
      const video = hls.media;
      if (!video?.buffered.length) return;
      hls.off(Events.BUFFER_APPENDED, seek);
      if (video.currentTime < video.buffered.start(0)) video.currentTime = video.buffered.start(0);
    };
    hls.on(Events.BUFFER_APPENDED, seek);
  }

  /** hls.js takes no pieces after that, so none may be under way. */
  #endAfterSecondSegment(hls: Hls) {
    const { Events } = hls.constructor as typeof Hls;
    let buffered = 0;
    const note = (_: unknown, { frag }: { frag: Fragment }) => {
      if (frag.type === "main") buffered++;
      if (buffered < 2 || this.#streamed.some(({ stats }) => !stats.loading.end)) return;
      hls.config.progressive = false;
      hls.off(Events.FRAG_BUFFERED, note);
    };
    hls.on(Events.FRAG_BUFFERED, note);
  }
}
