// What views say of programmes and events.

import type { Entry, Programme } from "../service/api.ts";
import { clock, day } from "./format.ts";
import { t } from "./texts.ts";

/** Returns a day and a time, such as "Tomorrow 20:15". */
export const dayAndClock = (seconds: number) => `${day(1000 * seconds)} ${clock(1000 * seconds)}`;

/** Returns when an event starts, or what has become of it. Another title has no mark. */
export function markOf({ event }: Entry): string | undefined {
  if (event?.cancelled) return t("mark.cancelled");
  return event && (event.state === "upcoming" ? dayAndClock(event.start) : t(`mark.${event.state}`));
}

/** Returns the programme that stands for a channel: the one that is on, or that with which its event will start. */
export const programmeOf = ({ event, now, next }: Entry) => (event?.state === "upcoming" ? next : now);

/** Returns the title of a programme with its sub-title, for a view that has one line. */
export const fullTitle = ({ title, subtitle }: Programme) => (subtitle ? `${title}: ${subtitle}` : title);

/** Returns the title and the sub-title of a programme or a recording, for a view that shows them apart. */
export function namesOf({ title, subtitle }: { title: string; subtitle?: string }): [string, string | undefined] {
  const ending = `: ${subtitle}`;
  return [subtitle && title.endsWith(ending) ? title.slice(0, -ending.length) : title, subtitle];
}
