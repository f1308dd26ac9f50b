// What a scheduled channel airs, and the form that makes or changes one.
import { useState } from "preact/hooks";
import {
  api,
  Badge,
  body,
  Card,
  type Edit,
  Editor,
  Field,
  format,
  go,
  href,
  Loaded,
  linesIn,
  Note,
  Owned,
  readOnly,
  type Schema,
  Table,
  usePoll,
} from "../ui";
import { ListingCard, useListing } from "../videos/listing";
import { Entries, Picker, parse, textOf, titleIn } from "./entries";

type Scheduled = Schema<"ScheduledChannel">;

export const useSchedule = (channel: string) =>
  usePoll((signal) => api.GET("/api/v1/schedules/{channel}", { params: { path: { channel } }, signal }), [channel]);

/** ScheduleEditor is the cards of a channel that has a schedule. */
export function ScheduleEditor({ name }: { name: string }) {
  return <Loaded of={useSchedule(name)}>{(s) => <ScheduleCards of={s} />}</Loaded>;
}

export function ScheduleCards({ of: s }: { of: Scheduled }) {
  const listing = useListing("channels", s.channel);
  const { now, next, changes, warnings } = s.status;
  return (
    <>
      {warnings?.map((text) => (
        <Note key={text} tone="warn">
          {text}
        </Note>
      ))}
      {changes && <Note>The change takes effect at {format.clock(changes)}, when the programme on air ends.</Note>}
      <ScheduleForm latest={s} />
      <div class="columns">
        <Card title="Now and next">
          <Table
            label="airings"
            rows={now ? [now, ...next] : next}
            id={(a) => a.start}
            empty="Nothing airs yet."
            columns={[
              {
                title: "Video",
                kind: "title",
                cell: (a) => (
                  <>
                    <a href={href(["videos", a.programme])}>{titleIn(s.titles, a.programme)}</a>{" "}
                    {a === now && <Badge tone="good">on air</Badge>}
                  </>
                ),
              },
              { title: "Starts", cell: (a) => format.clock(a.start) },
              { title: "Ends", cell: (a) => format.clock(a.end) },
            ]}
          />
        </Card>
        <ListingCard kind="channels" name={s.channel} of={listing} />
      </div>
    </>
  );
}

const entriesOf = (s: Partial<Scheduled>) => s.schedule?.map((text) => parse(text, s.titles, s.series)) ?? [];

const fieldsOf = (s: Partial<Scheduled>) => ({
  channel: s.channel,
  entries: entriesOf(s).map(textOf).join("\n"),
  time_zone: s.time_zone ?? Intl.DateTimeFormat().resolvedOptions().timeZone,
  dvr: s.dvr && Number((s.dvr / 3600).toFixed(4)),
  segment_duration: s.segment_duration,
  window: s.window,
  retention: s.retention,
});

async function save({ base, value }: Edit<Partial<Scheduled>>) {
  const channel = value("channel");
  const seconds = (name: string, unit = 1) => (value(name) ? Math.round(unit * Number(value(name))) : undefined);
  const request = {
    schedule: linesIn(value("entries")),
    time_zone: value("time_zone"),
    dvr: seconds("dvr", 3600),
    segment_duration: seconds("segment_duration"),
    window: seconds("window"),
    retention: seconds("retention"),
    version: base.version,
  };
  await api.PUT("/api/v1/schedules/{channel}", { params: { path: { channel } }, body: request });
  if (!base.channel) go(["schedules", channel]);
  return `The schedule of ${base.title || channel} is saved.`;
}

/** ScheduleForm changes a channel's schedule. With the version "0" it makes a channel. */
export function ScheduleForm({ latest }: { latest: Partial<Scheduled> }) {
  const { channel } = latest;
  const owned = latest.source === "file";
  const disabled = owned || readOnly.value;
  return (
    <Card title="Schedule">
      {owned && <Owned what="this schedule" />}
      <Editor
        verb={channel ? "Save" : "Put on air"}
        of={latest}
        read={
          channel ? () => body(api.GET("/api/v1/schedules/{channel}", { params: { path: { channel } } })) : undefined
        }
        fields={fieldsOf}
        labels={{ entries: "Entries" }}
        save={save}
        disabled={disabled}
      >
        {(loaded) => <Fields base={loaded} disabled={disabled} />}
      </Editor>
    </Card>
  );
}

function Fields({ base, disabled }: { base: Partial<Scheduled>; disabled: boolean }) {
  const [entries, setEntries] = useState(() => entriesOf(base));
  const number = { type: "number", min: 0, placeholder: "As in the config" } as const;
  return (
    <>
      <div class="fields">
        {!base.channel && (
          <Field label="Name" name="channel" required hint="It is part of the URL: a-z, 0-9, - and _." />
        )}
        <Field
          label="Time zone"
          name="time_zone"
          suggestions={Intl.supportedValuesOf("timeZone")}
          hint="The entries' times are in this zone."
        />
        <Field
          {...number}
          label="DVR in hours"
          name="dvr"
          step="any"
          hint="Viewers can go back this far. It takes no room."
        />
      </div>
      <div class="columns">
        <fieldset class="stack">
          <legend>Entries</legend>
          <Entries entries={entries} onChange={setEntries} disabled={disabled} />
          <small>Videos without a time repeat in their order. One with a time cuts the video on air short.</small>
        </fieldset>
        {!disabled && (
          <fieldset class="stack">
            <legend>Add videos</legend>
            <Picker onPick={(entry) => setEntries((all) => [...all, entry])} />
          </fieldset>
        )}
      </div>
      <details>
        <summary>Segments and playlists</summary>
        <div class="fields">
          <Field
            {...number}
            label="Segment duration in seconds"
            name="segment_duration"
            hint="No video may have longer segments. After a change, viewers have to reload."
          />
          <Field {...number} label="Window in seconds" name="window" hint="A playlist lists at least this much." />
          <Field
            {...number}
            label="Retention in seconds"
            name="retention"
            hint="Segments can be fetched for this long."
          />
        </div>
      </details>
      <input type="hidden" name="entries" value={entries.map(textOf).join("\n")} />
    </>
  );
}
