// When the page of an event waits, plays live, or plays the replay. screen/notice.tsx has what it shows meanwhile.

import { useEffect, useMemo, useState } from "preact/hooks";
import { type Details, endpoint, get, type Programme } from "../service/api.ts";
import type { Problem } from "../service/problem.ts";
import { loadService, now, service } from "../service/service.ts";

/** Why an event does not play. */
export type Notice = "upcoming" | "late" | "ended" | "cancelled";

/** Waiting viewers start so many seconds after the event, when it has its first segment, and up to `spread` later. */
const firstSegment = 2;
const spread = 6;

/** What has happened since the viewer opened a title. */
interface Visit {
  delay: number;
  /** The first state of its event that the page has seen. */
  first?: string;
  replay?: { start: number; end: number };
  /** The end of the event whose playlist the player no longer watches. */
  left?: number;
}

/** Follows the event of a title, if that has one. `linked` is the time from which the page's URL plays it. */
export function useEvent(name: string, entry: Details | null | undefined, linked?: number) {
  // biome-ignore lint/correctness/useExhaustiveDependencies: another title or time is another visit.
  const visit = useMemo<Visit>(() => ({ delay: firstSegment + spread * Math.random() }), [name, linked]);
  const [, redraw] = useState<unknown>();
  const event = entry?.event;
  const { state, start = 0, end } = event ?? {};
  const isOver = state === "replay" || state === "over";
  const chooseReplay = () => {
    if (end) visit.replay ??= { start, end };
  };
  visit.first ??= state;
  if (visit.first === "replay" && state === "replay" && !linked) chooseReplay();
  if (state === "live" && start === visit.replay?.start) {
    visit.first = state; // It has received extra time.
    visit.replay = undefined;
  }

  // Until the edge has told its time, only the edge knows whether the event has started.
  const isDue = () => !!service.value?.time && now() >= start + visit.delay;
  // biome-ignore lint/correctness/useExhaustiveDependencies: isDue depends on these.
  useEffect(() => {
    if (state === "upcoming") return watchClock(() => redraw(isDue()));
  }, [state, start, visit]);

  const playsPast = !!visit.replay || (!!linked && linked < now());
  const waits = state === "upcoming" && !isDue();
  const held = !playsPast && (waits || !!event?.cancelled || (isOver && !!end && visit.left === end));
  return {
    /** Nothing is to be loaded. */
    held,
    replay: visit.replay,
    playReplay() {
      chooseReplay();
      redraw({});
    },
    /** Stops watching the playlist of an event that is over. */
    leave() {
      visit.left = end;
      redraw({});
    },
    /** Returns what to say in place of a problem of the live stream. */
    noticeFor(problem: Problem | undefined, started?: boolean): Notice | undefined {
      if (!held && problem !== "off_air" && problem !== "unknown_live") return undefined;
      if (event?.cancelled || (entry === null && visit.first === "upcoming" && !started)) return "cancelled";
      if (waits) return "upcoming";
      if (isOver || (end && now() >= end)) return "ended";
      return event && !started ? "late" : undefined;
    },
  };
}

/** Calls `tick` until the returned function is called. A television may set its clock long after it was turned on. */
function watchClock(tick: () => void) {
  const offset = () => Date.now() - performance.now();
  let known = offset();
  const timer = setInterval(() => {
    if (Math.abs(offset() - known) < 3000) return tick();
    known = offset();
    loadService();
  }, 250);
  return () => clearInterval(timer);
}

/** Returns from when a running programme can be played. That is after its start if its feed came late. */
export const playsFrom = ({ url, start }: Programme) => Number(/\/@(\d+)\//.exec(url ?? "")?.[1] ?? start);

/** Returns a time of a running programme, or the first after it that was recorded. */
export async function recordedFrom(channel: string, at: number): Promise<number> {
  const found = await get(endpoint("programme", { channel, at })).catch(() => undefined);
  return Math.max(at, found ? playsFrom(found.programme) : at);
}
