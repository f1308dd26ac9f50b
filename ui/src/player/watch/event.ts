// Whether the page of an event waits, plays live, or plays the replay. screen/notice.tsx ends the wait.

import { useMemo, useState } from "preact/hooks";
import { type Details, endpoint, get, type Programme } from "../service/api.ts";
import { now } from "../service/service.ts";

/** What has happened since the viewer opened a title. */
export interface Visit {
  /** The first state of its event that the page has seen. */
  first?: string;
  /** The start of the event for which the viewer has waited long enough, though the edge may not say so yet. */
  due?: number;
  /** The end of the event whose playlist the player no longer watches. */
  left?: number;
  replay?: { start: number; end: number };
}

/** Follows the event of a title, if that has one. `linked` is the time from which the page's URL plays it. */
export function useEvent(name: string, entry: Details | null | undefined, linked?: number) {
  // biome-ignore lint/correctness/useExhaustiveDependencies: another title or time is another visit.
  const visit = useMemo<Visit>(() => ({}), [name, linked]);
  const [, redraw] = useState({});
  const { state, start = 0, end = 0, cancelled } = entry?.event ?? {};
  visit.first ??= state;
  if (visit.first === "replay" && state === "replay" && !linked) visit.replay ??= { start, end };
  if (state === "live" && start === visit.replay?.start) {
    visit.first = state; // It has received extra time.
    visit.replay = undefined;
  }
  const playsPast = visit.replay || (linked && linked < now());
  const isOff = state === "upcoming" ? visit.due !== start : cancelled || (state !== "live" && visit.left === end);
  /** `held` says that nothing is to be loaded. */
  return {
    ...visit,
    held: !playsPast && !!isOff,
    note: (news: Visit) => redraw({ ...Object.assign(visit, news) }),
  };
}

/** Returns from when a running programme can be played. That is after its start if its feed came late. */
export const playsFrom = ({ url, start }: Programme) => Number(/\/@(\d+)\//.exec(url ?? "")?.[1] ?? start);

/** Returns a time of a running programme, or the first after it that was recorded. */
export const recordedFrom = (channel: string, at: number) =>
  get(endpoint("programme", { channel, at })).then(
    ({ programme }) => Math.max(at, playsFrom(programme)),
    () => at,
  );
