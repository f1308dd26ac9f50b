// The lock screen's and the headset's controls, by the Media Session API.

import { useEffect, useRef } from "preact/hooks";
import { imageURL } from "../../service/api.ts";
import type { Showing } from "./showing.ts";
import { canSeek, play, skip } from "./transport.ts";
import type { Zap } from "./zapping.ts";

function setHandler(action: string, handler: MediaSessionActionHandler | null) {
  try {
    navigator.mediaSession.setActionHandler(action as MediaSessionAction, handler);
  } catch {
    // The browser does not know this action.
  }
}

export function useMediaSession({ media, name, entry, past }: Showing, zap?: Zap) {
  const latestZap = useRef(zap);
  latestZap.current = zap;
  const seeks = canSeek(media);
  const isChannel = !!media.timeshift;
  useEffect(() => {
    if (!("mediaSession" in navigator)) return;
    const programme = (past ?? entry?.now)?.title;
    const image = imageURL(entry?.series_image ?? entry?.image);
    navigator.mediaSession.metadata = new MediaMetadata({
      title: programme || (entry?.title ?? name),
      artist: programme ? entry?.title : entry?.series_title,
      artwork: image ? [{ src: image }] : [],
    });
    const handlers: Record<string, MediaSessionActionHandler | false | undefined> = {
      play: () => play(media),
      pause: () => media.pause(),
      seekbackward: seeks && (({ seekOffset }) => skip(media, -(seekOffset ?? 10))),
      seekforward: seeks && (({ seekOffset }) => skip(media, seekOffset ?? 10)),
      seekto: !isChannel && (({ seekTime = 0 }) => (media.currentTime = seekTime)),
      previoustrack: latestZap.current && entry?.preceding && (() => latestZap.current?.(-1)),
      nexttrack: latestZap.current && entry?.following && (() => latestZap.current?.(1)),
    };
    for (const [action, handler] of Object.entries(handlers)) setHandler(action, handler || null);
    return () => {
      navigator.mediaSession.metadata = null;
      for (const action of Object.keys(handlers)) setHandler(action, null);
    };
  }, [media, name, entry, past, seeks, isChannel]);
}
