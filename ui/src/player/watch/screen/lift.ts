// Keeps Firefox's subtitles above the controls and clear of the rim. Other browsers do that by screen.css, but Firefox
// has no selector for the box of its subtitles, so this moves each cue.

import { useEffect } from "preact/hooks";
import type { WeirVideo } from "../video.ts";

/** In percent of the video's height: the margin below subtitles, and about one line of them. */
const margin = 5;
const row = 6;
/** A cue is moved so many seconds before it shows. */
const ahead = 2;

/** Where cues ended before they were moved. One that has no position of its own is "auto". */
const bottoms = new WeakMap<VTTCue, number | "auto">();

const heightOf = (cue: VTTCue) => row * cue.text.split("\n").length;

function bottomOf(cue: VTTCue): number | "auto" {
  const { line, snapToLines, lineAlign } = cue;
  if (line === "auto") return line;
  if (snapToLines) return Math.min(100, (line < 0 ? 100 : 0) + line * row + heightOf(cue));
  return Math.min(100, line + heightOf(cue) * { start: 1, center: 0.5, end: 0 }[lineAlign]);
}

/** Returns how far down subtitles may reach, in percent of the video's height. */
function floorOf(media: WeirVideo): number {
  const controller = media.parentElement;
  const controls = controller?.querySelector(".controls > :not([hidden])");
  const { top, height } = media.nativeEl.getBoundingClientRect();
  if (!controls || !height || (controller?.hasAttribute("userinactive") && !media.paused)) return 100 - margin;
  const aboveControls = (100 * (controls.getBoundingClientRect().top - top)) / height - 2;
  return Math.min(aboveControls, 100 - margin);
}

function lift(media: WeirVideo) {
  const { textTracks, currentTime } = media.nativeEl;
  const all = [...textTracks].flatMap(({ mode, cues }) => (mode === "showing" && cues ? [...cues] : [])) as VTTCue[];
  const due = all.filter((cue) => cue.endTime >= currentTime && cue.startTime < currentTime + ahead && !cue.vertical);
  if (!due.length) return;
  const floor = floorOf(media);
  due.forEach((cue, i) => {
    const own = bottoms.get(cue) ?? bottomOf(cue);
    bottoms.set(cue, own);
    if (own !== "auto" && own < 50) return;
    const below = due.slice(0, i).filter((other) => bottoms.get(other) === "auto" && other.endTime > cue.startTime);
    const bottom = own === "auto" ? below.reduce((rest, other) => rest - heightOf(other), 100) : own;
    const line = Math.max(Math.round(bottom + floor - 100), heightOf(cue));
    // Firefox confuses "center" and "end", so this puts the cue's lower edge on the line.
    if (cue.line !== line || cue.snapToLines) Object.assign(cue, { snapToLines: false, lineAlign: "center", line });
  });
}

export function useLiftedSubtitles(media: WeirVideo) {
  useEffect(() => {
    if (!CSS.supports("-moz-appearance", "none")) return undefined;
    // No event tells of a cue that an engine adds.
    const timer = setInterval(() => lift(media), 200);
    return () => clearInterval(timer);
  }, [media]);
}
