// What keys, buttons and the lock screen do to a playback.

import type { WeirVideo } from "../video.ts";

/** A later load may abort this, and the playback notices any other failure itself. */
export const play = (media: WeirVideo) => void media.play().catch(() => {});

export const togglePause = (media: WeirVideo) => (media.paused ? play(media) : media.pause());

/** Whether there is a time bar. A channel without DVR has none. */
export const canSeek = ({ timeshift }: WeirVideo) => !timeshift || timeshift.oldest.value !== undefined;

export function skip(media: WeirVideo, seconds: number) {
  // A key that is held down stops short of the end, where the next title would begin.
  const target = Math.max(0, Math.min(media.currentTime + seconds, media.duration - 1));
  if (canSeek(media) && Number.isFinite(target)) media.currentTime = target;
}
