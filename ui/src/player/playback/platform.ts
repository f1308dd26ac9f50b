// What televisions and Safari need of a player, beyond what other browsers do.

import { isTelevision } from "../remote/keys.ts";
import type { Preference } from "./preference.ts";

/** Whether this is Safari, or another browser on its engine, as all are on an iPhone. Chromium always claims 537. */
export const isWebKit = () => /AppleWebKit\/(?!537)/.test(navigator.userAgent);

export const hasMediaSource = () => "MediaSource" in window;

/** LG supports no speed but 1, Samsung's sets go silent at others, and Safari stalls at each change. */
export const keepsSpeed = () => isTelevision() || isWebKit();

/**
 * Returns whether a channel starts on its steady form, whatever the engine. A player that cannot slow down gains no
 * buffer later, so it needs a line that is known to be good. `rate` is that of the line, if it has been measured.
 */
export function startsSteady(preference: Preference, native: boolean, rate: number | undefined): boolean {
  return preference === "auto" && (isTelevision() || (rate === undefined && (native || isWebKit())));
}
