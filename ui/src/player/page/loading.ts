// When the pages load what playing does not need, and what playing will need.

import type { ComponentType } from "preact";
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { pageLine } from "../playback/line.ts";
import { native } from "../playback/playback.ts";
import type * as ControlsScript from "../scripts/controls.ts";
import { wantsDASH } from "../service/link.ts";
import type { Problem } from "../service/problem.ts";
import { retryIn } from "../service/retry.ts";
import { loadTexts } from "../texts/texts.ts";
import { loadPart, prefetch } from "./scripts.ts";

/** After so many seconds, a line of 500 kbit/s has carried the scripts and the first media. */
const headStart = 8;
/** For so many seconds after the first frame, a weak line is busy with the second segment. */
const secondSegment = 2;
/** The mean seconds between two attempts to load the controls. */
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

/** What main.js uses of app.js. */
export interface AppScript {
  App: ComponentType;
  Help: ComponentType<{ problem: Problem; retry: () => void }>;
}

export const loadApp = loadPart<AppScript>("app", { styles: true });

type Controls = typeof ControlsScript;

const loadControls = loadPart<Controls>("controls", { styles: true });
let loaded: Controls | undefined;

/** Loads Media Chrome and all else that lies over the picture once that is wanted, until it succeeds. */
export function useControls(wanted: boolean): Controls | undefined {
  const [controls, setControls] = useState(loaded);
  useEffect(() => {
    if (!wanted || controls) return;
    const load = () =>
      Promise.all([loadControls(), loadTexts()]).then(
        ([exports]) => {
          exports.translateControls();
          loaded = exports;
          setControls(exports);
        },
        () => retryIn(retryPause, load),
      );
    load();
  }, [wanted, controls]);
  return controls;
}

/** Collects the first few keys that the viewer presses while the controls are not there to handle them. */
export function useEarlyKeys(waiting: boolean): KeyboardEvent[] {
  const [keys] = useState<KeyboardEvent[]>([]);
  useLayoutEffect(() => {
    if (!waiting) return;
    const keep = (event: KeyboardEvent) => !event.repeat && keys.length < 5 && keys.push(event);
    addEventListener("keydown", keep, true);
    return () => removeEventListener("keydown", keep, true);
  }, [waiting, keys]);
  return keys;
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
