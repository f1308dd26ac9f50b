// Where a title begins, and how far the viewer has come.

import { noteViewing, placeOn, viewingOf, viewings } from "../memory/memory.ts";
import { copyIsRecent, readAgain, sendSoon } from "../memory/sync.ts";
import type { Playback } from "../playback/playback.ts";
import { secondsUntil, spanURL } from "../playback/playlists.ts";
import { isTelevision } from "../remote/keys.ts";
import { type Details, endpoint, get, type Programme } from "../service/api.ts";
import type { Title } from "../service/link.ts";
import { now } from "../service/service.ts";
import type { WeirVideo } from "./video.ts";

/** Fewer seconds than these are not worth resuming. */
const glimpse = 5;
/** A live picture waits at most so many milliseconds for the profile. A first frame seldom comes sooner. */
const hiddenFor = 400;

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

/**
 * Returns the seconds at which the viewer has left a span of a channel, whichever page they saw it on, or else 0.
 * memory/replays.ts has the form of such a viewing.
 */
export async function positionIn(channel: string, url: string, { start, end }: Programme): Promise<number> {
  await readAgain();
  for (const { name, position, finished } of viewings()) {
    const [of, since] = name.split("/@");
    const date = Number(since) + position;
    if (of !== channel || !(date > start && date <= end)) continue;
    if (finished) break;
    return secondsUntil(spanURL(url, start, end), date, glimpse).catch(() => date - start);
  }
  return 0;
}

/**
 * Plays a channel where the viewer has left it. A place is rare, so live loads without waiting for the profile.
 * Only its picture, which may have the score, waits for a moment.
 */
export async function resumeChannel({ timeshift, begin, playback, nativeEl: { style } }: WeirVideo, name: string) {
  const reveal = () => (style.opacity = "");
  const show = () => playback?.lifetime.ended || reveal();
  let timer = 0;
  style.opacity = "0";
  playback?.lifetime.atEnd(reveal);
  if (placeOn(name, now())) {
    readAgain();
  } else {
    begin();
    timer = setTimeout(show, hiddenFor);
  }
  await copyIsRecent();
  clearTimeout(timer);
  const date = placeOn(name, now());
  if (date) await timeshift?.resumeAt(date);
  else begin();
  show();
}

/** Notes a video in the history until its playback ends. screen/position.ts does that for channels. */
export function keepHistory(playback: Playback, title: Title, details: () => Details | null | undefined) {
  if (title.kind === "live") return;
  const { video, lifetime } = playback;
  let noted = 0;
  /** What the history had when the viewer paused. */
  let paused: { kept?: number } | undefined;
  let reading = false;
  const noteVideo = () => {
    const position = Math.floor(video.currentTime);
    const duration = Math.floor(video.duration);
    // A device that stands paused must not overwrite what another has played since.
    if (reading || !video.played.length || !Number.isFinite(duration) || position === noted) return;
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
  const report = () => {
    noteVideo();
    sendSoon();
  };
  const followOtherDevice = async () => {
    if (!paused) return;
    const { kept } = paused;
    paused = undefined;
    reading = true;
    await readAgain();
    reading = false;
    const position = positionOf(title);
    if (position && position !== kept && position !== noted && !lifetime.ended) video.currentTime = position;
  };
  lifetime.every(1000 * glimpse, noteVideo);
  lifetime.on(document, "visibilitychange", () => {
    noteVideo();
    if (document.hidden && isTelevision()) paused ??= { kept: positionOf(title) }; // It stops without a pause.
  });
  lifetime.on(window, "pagehide", noteVideo);
  lifetime.on(video, "pause", () => {
    report();
    if (!playback.wanted) paused ??= { kept: positionOf(title) };
  });
  lifetime.on(video, "playing", followOtherDevice);
  lifetime.on(video, "seeked", () => video.paused && report());
  lifetime.atEnd(report);
}
