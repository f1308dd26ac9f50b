// The URLs of the views.

import { param, route } from "../page/router.ts";
import type { Entry, Programme } from "../service/api.ts";
import { type Params, pageURL, subPath } from "../service/link.ts";
import type { Replay } from "./remembered/replays.ts";

export const viewURL = (view: string, params: Params = {}) =>
  pageURL(undefined, { view: view === "home" ? undefined : view, ...params });

/** Where a subscriber confirms a television's code. It has no query, since people type it. */
export const linkPath = `${subPath}/play/link`;

export function currentView(): string {
  if (route.value.pathname.startsWith(linkPath)) return "link";
  return param("series") || param("video") ? "details" : (param("view") ?? "home");
}

/** Returns the URL of this view with some parameters changed. */
export const changedURL = (params: Params) =>
  pageURL(undefined, { ...Object.fromEntries(route.value.searchParams), ...params });

/** A start is a position in a video, or a time on a channel. */
export const playURL = ({ kind, name, replay }: Pick<Entry, "kind" | "name"> & Partial<Replay>, start?: number) =>
  replay?.url ?? pageURL({ kind: kind === "live" ? "live" : "vod", name }, { start });

/** Channels and episodes play at once. Movies and series show their details first. */
export function openURL(entry: Entry & Partial<Replay>): string {
  if (entry.replay) return viewURL("programme", { channel: entry.replay.channel.name, at: entry.replay.start });
  if (entry.kind === "live" || entry.series) return playURL(entry);
  return pageURL(undefined, { [entry.kind === "series" ? "series" : "video"]: entry.name });
}

/** The details of a recommended title let the viewer dismiss it. */
export const suggestedURL = (entry: Entry) => `${openURL(entry)}&suggested=1`;

export const programmeURL = (channel: Entry, programme: Programme) =>
  viewURL("programme", { channel: channel.name, at: programme.start });
