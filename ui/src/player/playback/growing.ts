// Measures the line by segments that are still growing, as those of low-latency DASH are. Such a download lasts as long
// as the encoder takes. Shaka would take the variant's bit rate for the line's, and so step down and never rise again.

import type shaka from "shaka-player/dist/shaka-player.dash-es2021";

/** Counts for how long a download of MP4 has waited for the encoder. An edge sends whole boxes, so it waits between two. */
export class Pauses {
  #sum = 0;
  #last: number;
  /** The bytes that the present box still lacks, and those that have come of the next one's size. */
  #rest = 0;
  #size: number[] = [];

  /** All times are milliseconds. */
  constructor(now: number) {
    this.#last = now;
  }

  received(data: Uint8Array, now: number) {
    this.#advance(now);
    for (let at = 0; at < data.length;) {
      const skipped = Math.min(this.#rest, data.length - at);
      this.#rest -= skipped;
      at += skipped;
      if (at < data.length) this.#readSize(data[at++] ?? 0);
    }
  }

  /** Returns the time since the last call in which no box was on its way. */
  take(now: number): number {
    this.#advance(now);
    const sum = this.#sum;
    this.#sum = 0;
    return sum;
  }

  #advance(now: number) {
    if (this.#rest === 0 && this.#size.length === 0) this.#sum += now - this.#last;
    this.#last = now;
  }

  #readSize(byte: number) {
    this.#size.push(byte);
    if (this.#size.length < 4) return;
    const size = this.#size.reduce((high, low) => 256 * high + low);
    this.#rest = Math.max(size - 4, 0);
    this.#size = [];
  }
}

/** Shaka ignores a download that is shorter than its `cacheLoadThreshold`. */
const leastTime = 5;

/** Takes the pauses off the times by which a player chooses its variant. */
export function discountPauses(player: shaka.Player, library: typeof shaka) {
  const downloads = new WeakMap<shaka.extern.Request, Pauses>();
  player.getNetworkingEngine()?.registerRequestFilter((_, request) => {
    const append = request.streamDataCallback;
    if (!append || downloads.has(request)) return; // The segment is whole, or this is a retry.
    const pauses = new Pauses(Date.now());
    downloads.set(request, pauses);
    request.streamDataCallback = (data) => {
      pauses.received(library.util.BufferUtils.toUint8(data), Date.now());
      return append(data);
    };
  });
  player.configure("abrFactory", () => {
    const manager = new library.abr.SimpleAbrManager();
    const sample = manager.segmentDownloaded.bind(manager);
    manager.segmentDownloaded = (took, bytes, maySwitch, request, context) => {
      const pauses = request && downloads.get(request);
      const time = pauses ? Math.max(took - pauses.take(Date.now()), leastTime) : took;
      sample(time, bytes, maySwitch, request, context);
    };
    return manager;
  });
}
