// When the pages load what playing does not need, and what playing will need.

import { useEffect, useState } from "preact/hooks";
import { pageLine } from "./line.ts";
import { wantsDASH } from "./link.ts";
import { native } from "./playback.ts";
import { loadControls, prefetch } from "./scripts.ts";

/** After so many seconds, a line of 500 kbit/s has carried the scripts and the first media. */
const headStart = 8;
/** For so many seconds after the first frame, a weak line is busy with the second segment. */
const secondSegment = 2;
/** The seconds between two attempts to load the controls. */
const retryPause = 3;

/**
 * Returns whether the page may load more than playing needs, which would delay the first frame. It may once the player
 * is no longer starting, the viewer has clicked or pressed a key, or the start takes long. That is never taken back.
 */
export function useLineIsFree(starting: boolean): boolean {
  const [free, setFree] = useState(!starting);
  useEffect(() => {
    if (free) return;
    const release = () => setFree(true);
    if (!starting && !pageLine().isWeak()) return release();
    const timer = setTimeout(release, 1000 * (starting ? headStart : secondSegment));
    const events = ["pointerdown", "keydown"];
    for (const type of events) addEventListener(type, release);
    return () => {
      clearTimeout(timer);
      for (const type of events) removeEventListener(type, release);
    };
  }, [free, starting]);
  return free;
}

/** Loads Media Chrome once it is wanted, until that succeeds. It returns whether its elements are defined. */
export function useMediaChrome(wanted: boolean): boolean {
  const [defined, setDefined] = useState(false);
  useEffect(() => {
    if (!wanted) return;
    const load = () =>
      loadControls().then(
        () => setDefined(true),
        () => setTimeout(load, 1000 * retryPause),
      );
    load();
  }, [wanted]);
  return defined;
}

/** Gets the player's scripts into the cache while the viewer chooses, so that a title starts sooner. */
export function usePrefetch(choosing: boolean) {
  useEffect(() => {
    if (!choosing) return;
    const fetchScripts = async () => {
      if (!native) await prefetch(wantsDASH ? "shaka.js" : "hls.js");
      pageLine(); // The title's page will have no download to measure the line by.
      await prefetch("controls.js");
    };
    // What the page itself shows is requested first.
    const timer = setTimeout(fetchScripts, 500);
    return () => clearTimeout(timer);
  }, [choosing]);
}
