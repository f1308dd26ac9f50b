// The period of a report, from the URL's params to the API's query. All times are in the browser's time zone.

export const periods = {
  "": "Last 24 hours",
  yesterday: "Yesterday",
  "7d": "Last 7 days",
  "30d": "Last 30 days",
  "365d": "Last year",
  custom: "Custom",
};

/** A Period is the params that choose one. */
export type Period = { period?: string; from?: string; to?: string; event?: string; programme?: string };

export const noPeriod: Required<Period> = { period: "", from: "", to: "", event: "", programme: "" };

/** local returns a time as date and time fields have it: 2026-12-31T20:15. */
export const local = (t: Date) => new Date(t.getTime() - 60_000 * t.getTimezoneOffset()).toISOString().slice(0, 16);

/** choiceOf returns a key of `periods`, or else event or programme. */
export function choiceOf({ period = "", from, to, event, programme }: Period) {
  if (event) return "event";
  if (programme) return "programme";
  if (from || to) return "custom";
  return Object.hasOwn(periods, period) ? period : "";
}

export function queryOf(p: Period, now: number): { from?: string; to?: string; event?: boolean; programme?: string } {
  const choice = choiceOf(p);
  if (choice === "") return {};
  if (choice === "event") return { event: true };
  if (choice === "programme") return { programme: p.programme };
  if (choice === "custom") return { from: p.from || undefined, to: p.to || undefined };
  const t = new Date(now);
  // A day may have 23 or 25 hours.
  const before = (days: number) => local(new Date(t.getFullYear(), t.getMonth(), t.getDate() - days, t.getHours()));
  if (choice !== "yesterday") return { from: before(Number.parseInt(choice, 10)) };
  const day = before(1).slice(0, 10);
  return { from: day, to: day };
}

/** timesOf returns the custom period that a report has covered. */
export const timesOf = (report: { from: string; to: string }) => ({
  from: local(new Date(report.from)),
  to: local(new Date(report.to)),
});
