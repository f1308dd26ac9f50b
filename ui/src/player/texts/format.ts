// Times, durations and episode numbers in the viewer's language.

import { now } from "../service/service.ts";
import { locale, t } from "./texts.ts";

type Time = string | number | Date;

/** Making a formatter takes milliseconds on a television, so each is made once, when it is needed. */
function formatter(options: Intl.DateTimeFormatOptions): (time: Time) => string {
  let format: Intl.DateTimeFormat | undefined;
  return (time) => {
    // The numbers of channels and episodes have Latin digits in every language, so times have them too.
    format ??= new Intl.DateTimeFormat(`${locale}-u-nu-latn-ca-gregory`, options);
    return format.format(new Date(time));
  };
}

const toMinute = formatter({ hour: "numeric", minute: "2-digit" });
const toSecond = formatter({ hour: "numeric", minute: "2-digit", second: "2-digit" });
const toDate = formatter({ weekday: "short", day: "numeric", month: "short" });

export const clock = (time: Time, seconds = false) => (seconds ? toSecond : toMinute)(time);

/** Returns "Today", "Yesterday", "Tomorrow" or a date. */
export function day(time: Time): string {
  const midnight = (of: Time) => new Date(of).setHours(0, 0, 0, 0);
  const days = Math.round((midnight(time) - midnight(1000 * now())) / 86_400_000);
  const name = (["time.yesterday", "time.today", "time.tomorrow"] as const)[days + 1];
  return name ? t(name) : toDate(time);
}

export function length(seconds: number): string {
  const minutes = Math.round(seconds / 60);
  if (seconds < 60) return t("time.seconds", { seconds: Math.round(seconds) });
  if (minutes < 60) return t("time.minutes", { minutes });
  if (minutes % 60 === 0) return t("time.wholeHours", { hours: minutes / 60 });
  return t("time.hours", { hours: Math.floor(minutes / 60), minutes: minutes % 60 });
}

export const seasonName = (season = 0) => (season ? t("series.season", { season }) : t("series.specials"));

/** Returns where an episode stands in its series, such as "S1 E2". */
export function episodeLabel({ season, episode }: { season?: number; episode?: number }): string {
  const part = season ? t("series.seasonShort", { season }) : t("series.special");
  return episode ? `${part} ${t("series.episodeShort", { episode })}` : part;
}
