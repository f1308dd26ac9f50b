// hls.js 1.7.4 loads a segment of subtitles once, and loses its cues if it comes early. It drops them while it has no
// track element, and the browser empties such an element when it gets round to loading its placeholder of a source.

import type { FragmentLoaderContext, HlsConfig } from "hls.js";

type Loader = HlsConfig["loader"];

/** hls.js has added its track elements by the time that a video has metadata. Disabled ones do not load. */
function keepsCues(video: HTMLVideoElement) {
  const elements = [...video.querySelectorAll("track")];
  const pending = elements.some((e) => e.kind !== "metadata" && e.track.mode !== "disabled" && e.readyState < e.LOADED);
  return video.readyState > 0 && !pending;
}

/** Returns a loader for hls.js that is like `base`, but requests subtitles only when the video can keep their cues. */
export function holdSubtitles(base: Loader, video: HTMLVideoElement): Loader {
  return class extends base {
    #timer = 0;

    load(...[context, config, callbacks]: Parameters<InstanceType<Loader>["load"]>) {
      const { frag } = context as Partial<FragmentLoaderContext>;
      if (frag?.type !== "subtitle" || keepsCues(video)) return super.load(context, config, callbacks);
      this.#timer = setTimeout(() => this.load(context, config, callbacks), 50);
      // The base class tells hls.js of an abort through these.
      Object.assign(this, { context, callbacks });
    }

    abort() {
      clearTimeout(this.#timer);
      super.abort();
    }

    destroy() {
      clearTimeout(this.#timer);
      super.destroy();
    }
  };
}
