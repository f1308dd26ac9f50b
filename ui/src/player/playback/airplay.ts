// AirPlay sends a receiver the URL of a stream, which Media Source has not. Safari then sends only the sound, unless
// the video element has a second source with the playlist.

import { isWebKit } from "./platform.ts";

export const hasAirPlay = () => isWebKit() && /Mac OS X/.test(navigator.userAgent);

/** Whether the element plays on a receiver, and the event that tells of a change. */
export const isWireless = (video: HTMLVideoElement) => !!Reflect.get(video, "webkitCurrentPlaybackTargetIsWireless");
export const wirelessChanged = "webkitcurrentplaybacktargetiswirelesschanged";

/** Adds a playlist behind the source that an engine has just given the element. It returns a function that undoes that. */
export function offerAirPlay(video: HTMLVideoElement, playlist: string): () => void {
  const add = (type: string, src: string) =>
    video.appendChild(Object.assign(document.createElement("source"), { type, src }));
  // The attribute would hide all sources. Without any source yet, the element would play the playlist itself.
  const moved = video.src ? add("video/mp4", video.src) : undefined;
  const second = video.querySelector("source") && add("application/x-mpegURL", playlist);
  if (second) video.disableRemotePlayback = false;
  if (moved) {
    video.removeAttribute("src");
    video.load();
  }
  return () => {
    second?.remove();
    moved?.remove();
    if (moved) video.load();
  };
}
