// WebKitGTK may never finish a seek that comes while it decodes the first frame. That happens when a title starts
// within its first segment, but not at its beginning.

import { bufferEnd } from "../playback/buffer.ts";

/** A seek is repeated when it has had its media for so many milliseconds. Each further one gets twice as long. */
const patience = 1000;

/** Repeats the seek of a start that does not end although its media are there. */
export function repeatStuckSeeks() {
  let timer = 0;
  const watch = (video: HTMLVideoElement, ms: number, hadMedia: boolean) => {
    if (video.readyState !== video.HAVE_METADATA) return;
    const hasMedia = video.seeking && bufferEnd(video) !== undefined;
    const stuck = hadMedia && hasMedia;
    if (stuck) video.currentTime += 0.001;
    const next = stuck ? 2 * ms : ms;
    timer = setTimeout(() => watch(video, next, hasMedia), next);
  };
  const begin = ({ target }: Event) => {
    clearTimeout(timer);
    timer = setTimeout(() => watch(target as HTMLVideoElement, patience, false), patience / 2);
  };
  addEventListener("loadedmetadata", begin, true);
}
