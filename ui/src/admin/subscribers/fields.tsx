// The values of a subscriber, in forms and as text.
import { api, Badge, type Edit, Failure, Field, format, linesIn, now, type Schema, usePoll } from "../ui";

export type Subscription = Schema<"Subscriber">;

export function State({ of: { state, passes = {} } }: { of: Pick<Subscription, "state" | "passes"> }) {
  const byPass = state === "expired" && Object.values(passes).some((ends) => Date.parse(ends) > now());
  const tone = ({ active: "good", expired: "warn", suspended: "bad" } as const)[state];
  return <Badge tone={tone}>{byPass ? "expired, has a pass" : state}</Badge>;
}

export const expiry = (s: Subscription, as = format.dateTime) => (s.expires ? as(s.expires) : "Never");

/** dayOf returns a day in the browser's zone, as a date field has it. */
export const dayOf = (d: Date) => new Date(d.getTime() - d.getTimezoneOffset() * 60_000).toISOString().slice(0, 10);

/** endOf returns the last second of such a day, as the API takes it. */
export const endOf = (day: string) => (day ? new Date(`${day}T23:59:59`).toISOString() : "never");

/** monthsAfter returns the day so many months later. A month that is too short ends it on its last day. */
export function monthsAfter(time: number, months: number) {
  const from = new Date(time);
  const last = new Date(from.getFullYear(), from.getMonth() + months + 1, 0, 12);
  last.setDate(Math.min(from.getDate(), last.getDate()));
  return dayOf(last);
}

export const expiryDay = (s: Subscription) => (s.expires ? dayOf(new Date(s.expires)) : "");

/** fieldsOf returns what SubscriberFields show. */
export const fieldsOf = (s: Subscription) => ({
  packages: s.packages.toSorted().join("\n"),
  expires: expiryDay(s),
  streams: s.streams,
  max_height: s.max_height,
  password: "",
  external_id: s.external_id,
  max_bitrate: s.max_bitrate && s.max_bitrate / 1e6,
  note: s.note,
});

/** requestOf returns what SubscriberFields say, without those for which `text` returns undefined. */
export function requestOf(text: (name: string) => string | undefined): Schema<"SubscriberRequest"> {
  function as<V>(name: string, parse: (typed: string) => V) {
    const typed = text(name);
    return typed === undefined ? undefined : parse(typed);
  }
  return {
    password: text("password") || undefined,
    packages: as("packages", linesIn),
    expires: as("expires", endOf),
    streams: as("streams", Number),
    max_height: as("max_height", Number),
    max_bitrate: as("max_bitrate", (typed) => Math.round(Number(typed) * 1e6)),
    external_id: text("external_id"),
    note: text("note"),
  };
}

export function effectsOf({ base, was, value, text }: Edit<Subscription>) {
  const lost = base.packages.filter((name) => !linesIn(value("packages")).includes(name));
  const day = text("expires");
  const shortens = !!day && (!was("expires") || day < was("expires"));
  return [
    lost.length > 0 && `They lose the ${lost.length > 1 ? "packages" : "package"} ${lost.join(", ")}.`,
    shortens &&
      `This shortens the subscription, which now ${base.expires ? `ends on ${expiry(base, format.date)}` : "has no end"}.`,
    day === "" && "The subscription then never ends.",
    text("streams") === "" && "They can then watch any number of streams at once.",
  ];
}

/** SubscriberFields are those of a new subscriber, or of the one that is edited. */
export function SubscriberFields({ of: s }: { of?: Subscription }) {
  const heights = [...new Set([2160, 1080, 720, 576, 480, 360, s?.max_height ?? 360])].sort((a, b) => b - a);
  return (
    <>
      {!s && <Field label="Name" name="name" required autofocus hint="They log in with it. It cannot change later." />}
      <Packages chosen={s?.packages} />
      <div class="fields">
        <Field
          label="Last day"
          name="expires"
          type="date"
          max="9999-01-01"
          initial={s ? undefined : monthsAfter(now(), 1)}
          hint="Leave it empty for no end."
        />
        <Field
          label="Concurrent streams"
          name="streams"
          type="number"
          min={1}
          max={100}
          initial={s ? undefined : 1}
          hint="Leave it empty for no limit."
        />
      </div>
      <Field
        label="Highest quality"
        name="max_height"
        options={[["", "No limit"], ...heights.map((h): [string, string] => [String(h), `${h}p`])]}
      />
      <details>
        <summary>More</summary>
        <div class="stack">
          <Field
            label="Password"
            name="password"
            hint={
              s ? "Leave it empty to keep it. Another one changes the link too." : "Leave it empty to generate one."
            }
          />
          <Field label="External ID" name="external_id" hint="Their ID in your billing system." />
          <Field label="Highest bit rate in Mbit/s" name="max_bitrate" type="number" min={0} step="any" />
          <Field label="Note" name="note" rows={2} />
        </div>
      </details>
    </>
  );
}

function Packages({ chosen }: { chosen?: string[] }) {
  const { data, error } = usePoll((signal) => api.GET("/api/v1/packages", { signal }), [], 0);
  const names = [...new Set([...(data?.packages ?? []).map((p) => p.name), ...(chosen ?? [])])];
  return (
    <fieldset class="field subscriber-packages">
      <legend>Packages</legend>
      <Failure error={error} />
      {names.length > 0 && <input type="hidden" name="packages_shown" value="yes" />}
      <div class="row">
        {names.length === 0 && <span class="check dim">Loading…</span>}
        {names.map((name) => (
          <label key={name} class="check">
            <input
              type="checkbox"
              name="packages"
              value={name}
              defaultChecked={chosen?.includes(name) ?? names.length === 1}
            />
            {name}
          </label>
        ))}
      </div>
    </fieldset>
  );
}
