// The times of an event, its extra time, and the warning before its end.
import { ReportLink } from "../reports/link";
import { api, body, Card, ChangeButton, Facts, format, href, Note, now, toast, usePoll } from "../ui";
import { at, type Channel, hasChannels, titleOf } from "./parts";

/** For so many milliseconds after the end weir keeps an encoder connected. */
const waitsForExtraTime = 30 * 60_000;

const eventOf = (c: Channel) => c.encoder?.event ?? c.event;

/** isAhead is true for an event that is announced or runs. */
export const isAhead = (c: Channel) => !!eventOf(c) && c.status !== "ended" && c.status !== "removed";

export const startOf = (c: Channel) => eventOf(c)?.start;

export const endOf = (c: Channel) => Date.parse(eventOf(c)?.end ?? "");

/** mayGoOn is true for an event that runs, or that its end has cut a short while ago. */
const mayGoOn = (c: Channel) =>
  c.state !== "ended" &&
  c.state !== "removed" &&
  now() < endOf(c) + waitsForExtraTime &&
  c.encoder?.state !== "waiting";

/** isOffAir is true where an event's inputs may deliver what viewers do not get: before its start, and after its end. */
export const isOffAir = (c: Channel) =>
  c.encoder?.state === "waiting" ||
  (c.encoder?.state === "ended" && mayGoOn(c) && c.encoder.inputs.some((input) => input.state === "ready"));

function Extend({ of: c, minutes, primary }: { of: Channel; minutes: number; primary?: boolean }) {
  async function extend() {
    const request = { ...at(c.channel), body: { by: 60 * minutes } };
    const changed = await body(api.POST("/api/v1/channels/{channel}/extend", request));
    if (changed.warning) toast(changed.warning, "warn");
    return `${titleOf(c)} has ${minutes} more minutes.`;
  }
  return (
    <ChangeButton kind={primary ? "primary" : undefined} onClick={extend}>
      Add {minutes} minutes
    </ChangeButton>
  );
}

function when(time?: string) {
  if (!time) return undefined;
  const ahead = (Date.parse(time) - now()) / 1000;
  return `${format.dateTime(time)}, ${ahead > 0 ? `in ${format.duration(Math.round(ahead))}` : format.ago(time)}`;
}

/** timesOf returns an event's start and end as they have turned out. It counts down only to what will happen. */
function timesOf(c: Channel, { start, end }: { start?: string; end?: string }) {
  const isOff = c.status === "ended" || c.status === "removed" || c.status === "stopped";
  if (!isOff) return { Start: when(start), End: when(end) ?? "When you end it" };
  const planned = (time?: string) =>
    time && Date.parse(time) > now() ? `It was planned for ${format.dateTime(time)}` : when(time);
  const endedAt = c.state === "ended" ? c.state_since : c.last_push;
  const isEarly = endedAt && Date.parse(endedAt) > Date.parse(start ?? "0") && !(Date.parse(endedAt) >= endOf(c));
  if (!isEarly) return { Start: planned(start), End: planned(end) };
  return { Start: planned(start), "Went off air": when(endedAt), End: endOf(c) > now() && planned(end) };
}

export function EventCard({ of: c }: { of: Channel }) {
  const event = eventOf(c);
  if (!event) return null;
  const isAwaited = Date.parse(event.start ?? "") > now();
  const buttons = (
    <>
      {mayGoOn(c) && [5, 15, 30].map((minutes) => <Extend key={minutes} of={c} minutes={minutes} />)}
      {!isAwaited && (
        <ReportLink channel={c.channel} event="true">
          Report of the event
        </ReportLink>
      )}
    </>
  );
  const isCut = c.encoder?.state === "ended" && isOffAir(c);
  return (
    <Card title="Event" actions={buttons}>
      <Facts across of={timesOf(c, event)} />
      {isCut && <Note tone="warn">The event has ended, but its feed still runs. Extra time puts it on air again.</Note>}
    </Card>
  );
}

/** EndingEvents warns in every view before an end cuts a running feed. */
export function EndingEvents() {
  const params = { query: { state: "ending", limit: 5 } };
  // The views say when the channels cannot be listed.
  const { data } = usePoll((signal) => hasChannels() && api.GET("/api/v1/channels", { params, signal }), [], 5000);
  return (
    <>
      {data?.channels.map((c) => (
        <Note key={c.channel} tone="warn">
          <div class="row" role="status">
            <span>
              <a href={href(["channels", c.channel])}>{titleOf(c)}</a> ends at {format.clock(endOf(c))}, which cuts its
              running feed.
            </span>
            <Extend of={c} minutes={15} primary />
          </div>
        </Note>
      ))}
    </>
  );
}
