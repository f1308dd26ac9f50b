// hls.js 1.7.4 can deadlock at the start of a channel. If the playlist grows just then, audio starts at a later segment
// than video. With a discontinuity between them, audio waits for the video behind it, and video for the first audio.

import type Hls from "hls.js";
import type { Fragment } from "hls.js";

/** Private members of hls.js. If a release lacks them, TestThePlayerStartsBeforeADiscontinuity shows what it costs. */
interface AudioController {
  nextLoadPosition: number;
  state: string;
  syncWithAnchor?(video: Fragment): void;
}

const waiting = ["IDLE", "WAITING_INIT_PTS", "WAITING_TRACK"];

/** Sends audio back to the first video in that deadlock. It does nothing once hls.js has buffered anything. */
export function breakStartDeadlock(hls: Hls) {
  hls.on((hls.constructor as typeof Hls).Events.AUDIO_TRACK_LOADED, (_, { details }) => {
    if (hls.hasEnoughToStart) return;
    const audio: AudioController | undefined = Reflect.get(hls, "audioStreamController");
    const video = hls.inFlightFragments.main;
    if (!audio || !waiting.includes(audio.state) || !video.frag || video.state !== "PARSED") return;
    const position = audio.nextLoadPosition + hls.config.maxFragLookUpTolerance;
    // At low latency, the position may be in the segment that has only parts so far.
    const next = details.fragments.find((fragment) => fragment.end > position) ?? details.fragmentHint;
    if (next && next.cc > video.frag.cc) audio.syncWithAnchor?.(video.frag);
  });
}
