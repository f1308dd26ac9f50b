// Shows a channel's first frame before all of its first segment has come. That segment consists of the channel's
// parts, which can be played one by one. It saves a weak line a third of a second.

import type Hls from "hls.js";
import type { FragmentLoaderContext, HlsConfig } from "hls.js";
import type { Engine } from "../page/scripts.ts";
import type { Line } from "./line.ts";

type Loader = HlsConfig["loader"];

/** The picture starts with at least this share of the segment. */
const leastShare = 0.4;
/** The rest and the second segment should load within this share of a segment's duration, or the picture would stall. */
const safeShare = 0.6;

export class FirstSegment {
  /** How many of its bytes hls.js gets at first. */
  #bytes = Infinity;

  /** Returns a loader that is `usual` but for the first segments. `adapt` is what has made that one from hls.js's own. */
  loader(engine: Engine, usual: Loader, adapt: (base: Loader) => Loader): Loader {
    const takeBytes = () => {
      const bytes = this.#bytes;
      this.#bytes = Infinity;
      return bytes;
    };
    class Streaming extends adapt(engine.FetchLoader) {
      load(...[context, config, callbacks]: Parameters<InstanceType<Loader>["load"]>) {
        const { type, sn } = (context as FragmentLoaderContext).frag ?? {};
        // All other responses go to hls.js whole, since it takes no pieces any more once the first segment is in.
        const highWaterMark = type === "main" && sn !== "initSegment" ? takeBytes() : Infinity;
        super.load(context, { ...config, highWaterMark }, callbacks);
      }
    }
    return new Proxy(usual, { construct: (_, [config]) => new (config.progressive ? Streaming : usual)(config) });
  }

  /** Serves an instance of hls.js that has `loader`, and knows whether to load parts when its playlist is updated. */
  attach(hls: Hls, line: Line, restart: () => void) {
    const { Events, ErrorDetails } = hls.constructor as typeof Hls;
    hls.once(Events.LEVEL_UPDATED, (_, { details, level }) => {
      if (hls.lowLatencyMode || !details.partTarget || details.encryptedFragments.length) return;
      if (!details.fragments[0]?.initSegment || !line.rate) return;
      const bytesIn = (rate: number) => (rate * details.targetduration) / 8;
      const size = bytesIn(hls.levels[level]?.bitrate ?? Infinity);
      this.#bytes = Math.max(leastShare * size, 2 * size - safeShare * bytesIn(line.rate));
      hls.config.progressive = true;
    });
    // hls.js would put the broken piece in front of the next segment.
    hls.on(Events.ERROR, (_, { details, frag }) => {
      const cut = details === ErrorDetails.FRAG_LOAD_ERROR && frag?.type === "main" && frag.stats.chunkCount > 0;
      if (cut && hls.config.progressive) queueMicrotask(restart);
    });
    hls.on(Events.FRAG_BUFFERED, (_, { frag }) => {
      if (frag.type === "main") hls.config.progressive = false;
    });
  }
}
