// Where a title begins, and how far the viewer has come.

import { noteViewing, viewingOf } from "../memory/memory.ts";
import { sendSoon } from "../memory/sync.ts";
import type { Playback } from "../playback/playback.ts";
import { type Details, endpoint, get, type Programme } from "../service/api.ts";
import type { Title } from "../service/link.ts";
import { now } from "../service/service.ts";

/** Fewer seconds than these are not worth resuming, and make no channel a watched one. */
const glimpse = 5;

/** Returns the seconds at which the viewer has left a video, unless they have finished it. */
export function positionOf(title: Title): number | undefined {
  const viewing = viewingOf(title);
  return viewing && !viewing.finished && viewing.position >= glimpse ? viewing.position : undefined;
}

/** Returns what a channel showed at a time, if that is over. Where the EPG has nothing, half an hour stands in. */
export async function pastProgramme(channel: string, at: number): Promise<Programme | undefined> {
  const found = await get(endpoint("programme", { channel, at })).catch(() => undefined);
  const programme: Programme = found?.programme ?? { title: "", start: at, end: at + 1800 };
  // The edge's clock has chosen the URL, and the device's may be wrong.
  const isOver = programme.url ? /\/@\d+-/.test(programme.url) : programme.end < now();
  return isOver ? programme : undefined;
}

/** Notes a playback in the history until it ends. */
export function keepHistory(playback: Playback, title: Title, details: () => Details | null | undefined) {
  const { video, lifetime } = playback;
  let noted = 0;
  const noteVideo = () => {
    const position = Math.floor(video.currentTime);
    const duration = Math.floor(video.duration);
    // A device that stands paused must not overwrite what another has played since.
    if (!video.played.length || !Number.isFinite(duration) || position === noted) return;
    if (position < Math.min(glimpse, duration)) return;
    noted = position;
    const { series, following } = details() ?? {};
    const credits = Math.min(0.05 * duration, 300);
    const finished = position >= duration - credits;
    noteViewing({ ...title, position, duration, finished, series: series ?? viewingOf(title)?.series });
    if (!finished || !following) return;
    const next = { kind: "vod", name: following.name } as const;
    noteViewing({ ...next, position: positionOf(next), duration: Math.floor(following.duration ?? 0), series });
  };
  const noteChannel = () => {
    if (noted || !video.played.length) return;
    noted = 1;
    noteViewing(title);
  };
  if (title.kind === "live") return lifetime.every(1000 * glimpse, noteChannel);
  const report = () => {
    noteVideo();
    sendSoon();
  };
  lifetime.every(1000 * glimpse, noteVideo);
  lifetime.on(document, "visibilitychange", noteVideo);
  lifetime.on(window, "pagehide", noteVideo);
  lifetime.on(video, "pause", report);
  lifetime.on(video, "seeked", () => video.paused && report());
  lifetime.atEnd(report);
}
