// Lets hls.js continue with a segment whose start the page has requested already.

import type { HlsConfig } from "hls.js";

type Loader = HlsConfig["loader"];
type Load = Parameters<InstanceType<Loader>["load"]>;

/** The request for so many bytes of a segment. It has no response if it has failed. */
export interface Piece {
  bytes: number;
  response: Promise<Response | undefined>;
}

/** Passes on a piece as it comes. Returns how many bytes it had, and whether that was all of its segment. */
async function read(piece: Piece, give: (data: ArrayBuffer) => void) {
  const response = await piece.response;
  const reader = response?.body?.getReader();
  let size = 0;
  for (;;) {
    // After a failure, hls.js requests the rest, and so learns why.
    const next = await reader?.read().catch(() => undefined);
    if (!next) return { size, isAll: false };
    if (next.done) return { size, isAll: response?.status === 200 || size < piece.bytes };
    size += next.value.length;
    give(next.value.slice().buffer);
  }
}

/** Returns a loader that is like `base`, but uses the piece that `take` returns if a segment is streamed. */
export function continuing(base: Loader, take: (url: string) => Piece | undefined): Loader {
  return class extends base {
    #wanted = true;

    load(...[context, config, callbacks]: Load) {
      const piece = callbacks.onProgress && Number.isFinite(config.highWaterMark) && take(context.url);
      if (!piece) return super.load(context, config, callbacks);
      // The base class tells hls.js of an abort through these.
      Object.assign(this, { context, callbacks });
      const start = performance.now();
      const give = (data: ArrayBuffer) => this.#wanted && callbacks.onProgress?.(this.stats, context, data, null);
      read(piece, give).then(({ size, isAll }) => {
        if (!this.#wanted) return;
        if (!isAll) return this.#loadFrom(size, context, config, callbacks);
        Object.assign(this.stats, { loading: { start, first: start, end: performance.now() } });
        callbacks.onSuccess({ url: context.url, data: new ArrayBuffer(0) }, this.stats, context, null);
      });
    }

    #loadFrom(offset: number, ...[context, config, callbacks]: Load) {
      let repeated = offset; // by a cache that ignores the range
      const onProgress: typeof callbacks.onProgress = (stats, _, data, response) => {
        if ((response as Response).status === 206) repeated = 0;
        const rest = (data as ArrayBuffer).slice(repeated);
        repeated -= (data as ArrayBuffer).byteLength - rest.byteLength;
        if (rest.byteLength) callbacks.onProgress?.(stats, context, rest, response);
      };
      const headers = { ...context.headers, ...(offset > 0 && { Range: `bytes=${offset}-` }) };
      super.load({ ...context, headers }, config, { ...callbacks, onProgress });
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
