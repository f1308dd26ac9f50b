// The script webkit.js, which only WebKit loads, beside an engine.

import { repeatStuckSeeks } from "../webkit/seeks.ts";
import { claimSubtitles } from "../webkit/subtitles.ts";
import { keepTrackIDs } from "../webkit/trackids.ts";

claimSubtitles();
keepTrackIDs();
repeatStuckSeeks();

/** A script without exports would count as one that has not loaded. */
export const loaded = true;
