// The rows of Home that follow from the viewer's history.

import { useRef } from "preact/hooks";
import { inBody } from "../../memory/inbody.ts";
import { historyChanges } from "../../memory/memory.ts";
import { tasteOf, worksIn } from "../../memory/taste.ts";
import { type Entry, endpoint, idOf, type Schema, useAPI } from "../../service/api.ts";
import { now } from "../../service/service.ts";

type Personal = Schema<"PersonalHome">;

const none: Personal = { for_you: [], because: [], channels: [] };

/** The rows are read again after so many seconds, and within a minute if a programme on one of their channels ends. */
const holdFor = 600;

/** The last rows stand in while the edge does not respond. */
let last = none;

/**
 * Reads the rows once the device's history is recent. Returns undefined until the edge has responded or failed, so that
 * no row comes under the focus later.
 */
export function usePersonal(isRecent: boolean): Personal | undefined {
  const history = historyChanges();
  const taste = isRecent ? tasteOf(history) : undefined;
  const path = taste && inBody<Personal>(`${endpoint("personal-home")}?${taste}`);
  const minute = useRef(0);
  const isOver = last.channels.some((channel) => channel.now && channel.now.end <= now());
  if (isOver) minute.current = Math.floor(now() / 60);
  const { data, problem } = useAPI<Personal>(path, holdFor, minute.current);
  const settled = useRef(false);
  if (!isRecent) return undefined;
  settled.current ||= !!(data || problem || !taste);
  last = taste ? (data ?? last) : none;
  if (!settled.current) return undefined;

  const known = worksIn(history);
  const unseen = (all: Entry[]) => all.filter((entry) => !known.has(idOf(entry)));
  return {
    channels: last.channels,
    for_you: unseen(last.for_you),
    because: last.because.map((row) => ({ ...row, titles: unseen(row.titles) })),
  };
}

/** Returns the channels that are on now: live events, the viewer's usual ones, and then the others. */
export function usualFirst(onNow: Entry[], usual: Entry[]): Entry[] {
  const events = onNow.filter((entry) => entry.event);
  const own = usual.filter((entry) => !entry.event);
  const others = onNow.filter((entry) => !entry.event && !own.some(({ name }) => name === entry.name));
  return [...events, ...own, ...others];
}
