// Keeps Samsung's screen saver away from a title that plays, and lets it protect a picture that stands.

import "./saver.css";
import { setScreenSaver } from "./tizen.ts";

/** After so many seconds without progress, a title no longer counts as playing. A stall or the next episode is shorter. */
const stallsFor = 10;
/** After so many seconds without that and without a key, the page darkens. */
const darkensAfter = 120;

/**
 * A page without Samsung's API cannot undo the launcher's call, so it darkens itself in the screen saver's place.
 * Both app.js and controls.js call this, and the first one does the work.
 */
export function guardScreen() {
  const { dataset } = document.documentElement;
  if (!/Tizen/.test(navigator.userAgent) || dataset.screen) return;
  let time: number | undefined;
  let stalled = Infinity;
  let idle = 0;
  let played: boolean | undefined;
  let hasAPI = false;
  const wake = () => {
    idle = 0;
    dataset.screen = "lit";
  };
  wake();
  for (const type of ["keydown", "pointermove"]) addEventListener(type, wake, true);
  setInterval(() => {
    const video = document.querySelector("video");
    stalled = video?.currentTime === time ? stalled + 1 : 0;
    time = video?.currentTime;
    const plays = !!video && !video.paused && stalled < stallsFor;
    if (plays !== played) hasAPI = setScreenSaver(!plays);
    played = plays;
    idle++;
    if (plays || hasAPI) wake();
    else if (idle === darkensAfter) dataset.screen = "dark";
  }, 1000);
}
