// What the edge needs of a history in order to make the personal rows of Home.

import { type Change, idOf } from "./merge.ts";
import { parseReplay } from "./replays.ts";

/** The edge goes by so many titles. */
const choosing = 10;
const mostChannels = 20;
/** It bounds the edge's work. What does not fit, the device leaves out of the rows by itself. */
const room = 7000;
/** A video is watched after so many seconds, or a tenth of a shorter one. Origins learn by the same rule. */
const glimpse = 120;

const isWatched = ({ finished, position = 0, duration = 0, removed }: Change) =>
  !removed && (finished || position >= Math.min(glimpse, duration / 10));

/** Returns the IDs of the movies and series in a history, latest first. */
export function worksIn(history: Change[]) {
  const videos = history.filter(({ kind, name }) => kind !== "live" && !parseReplay(name));
  return new Set(videos.map((change) => (change.series ? `series/${change.series}` : idOf(change))));
}

/** Returns the form for the rows, or undefined if nothing could follow from the history. */
export function tasteOf(history: Change[]): string | undefined {
  const watched = [...worksIn(history.filter(isWatched))].slice(0, choosing);
  const without = watched.length > 0 ? [...worksIn(history)].filter((id) => !watched.includes(id)) : [];
  const channels = history
    .filter(({ kind, removed }) => kind === "live" && !removed)
    .sort((a, b) => (b.duration ?? 0) - (a.duration ?? 0))
    .slice(0, mostChannels)
    .map(({ name, duration = 0, at }) => `${name}:${Math.round(duration)}:${at}`);
  if (watched.length + channels.length === 0) return undefined;
  let left = room;
  const fits = (text: string) => {
    left -= text.length + 1;
    return left >= 0;
  };
  // Escaping the separators too would take a fifth of the room.
  const escaped = (text: string) => encodeURIComponent(text).replace(/%2F/g, "/").replace(/%3A/g, ":");
  const list = (all: string[]) => all.map(escaped).filter(fits).join();
  return `watched=${list(watched)}&channels=${list(channels)}&without=${list(without)}`;
}
