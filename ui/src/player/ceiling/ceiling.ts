// The highest bit rate that the edge wants its viewers to play, which it states in CMSD-Dynamic (CTA-5006).

import { isCached } from "../playback/line.ts";

export const field = "cmsd-dynamic";

/**
 * Returns a URL of a multivariant playlist or an MPD that tells the edge that the player obeys ceilings. The edge then
 * lists all renditions, so the player can rise when a ceiling goes. The app's tokens are in the path, and stay valid.
 */
export const obeyingURL = (url: string) => `${url}${url.includes("?") ? "&" : "?"}weir_cmsd=1`;

/** Some responses lack the ceiling, such as those of a shared cache. So it holds for these milliseconds after the last. */
const holdsFor = 10_000;

type Value = string | null | undefined;

/** Returns the lowest `mb` of the field's members, in bit/s. */
export function parse(value: Value): number {
  const unquoted = (value ?? "").replace(/"(\\.|[^"\\])*"/g, "");
  const rates = [...unquoted.matchAll(/; *mb=([1-9]\d*) *(?=[;,]|$)/g)].map(([, kbits]) => 1000 * Number(kbits));
  return Math.min(...rates);
}

export class Ceiling {
  readonly changed: () => void;
  /** It is in bit/s, and infinite without a ceiling. */
  rate = Infinity;
  #stated = -Infinity;

  constructor(changed: () => void) {
    this.changed = changed;
  }

  /** Takes the field of a playlist, an MPD or a segment. */
  note(url: string, value: Value) {
    if (isCached(url)) return;
    const rate = parse(value);
    const now = performance.now();
    if (rate < Infinity) this.#stated = now;
    else if (now - this.#stated < holdsFor) return;
    if (rate === this.rate) return;
    this.rate = rate;
    queueMicrotask(this.changed); // The engine is in the middle of an event.
  }
}
