// How the history has a past programme or an event: as a video with the name CHANNEL/@START, whose position counts from
// that start in Unix seconds.

import type { Item } from "./merge.ts";

export const replayOf = (channel: string, start: number): Item => ({ kind: "vod", name: `${channel}/@${start}` });

/** A replay is finished so many seconds before its end at most. A match has no credits. */
const credits = 30;

export const isAtEnd = (position: number, duration: number) =>
  position >= duration - Math.min(0.05 * duration, credits);

/** Returns undefined for the name of a title. */
export function parseReplay(name: string): { channel: string; start: number } | undefined {
  const [, channel, start] = /^(.+)\/@(\d+)$/.exec(name) ?? [];
  return channel ? { channel, start: Number(start) } : undefined;
}
