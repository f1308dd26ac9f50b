// What a scheduled channel airs, and the form that makes or changes one.
import { useState } from "preact/hooks";
import {
  api,
  Badge,
  body,
  Card,
  Field,
  Form,
  format,
  go,
  href,
  Loaded,
  Note,
  Owned,
  readOnly,
  type Schema,
  Table,
  usePoll,
  type Values,
} from "../ui";
import { ListingCard, useListing } from "../videos/listing";
import { useDraft } from "../videos/shared";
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

/** ScheduleForm changes a channel's schedule. With the version "0" it makes a channel. */
export function ScheduleForm({ latest }: { latest: Partial<Scheduled> }) {
  const draft = useDraft(latest);
  return <Fields key={draft.loads} {...draft} />;
}

function Fields({ base, save, conflict }: ReturnType<typeof useDraft<Partial<Scheduled>>>) {
  const [entries, setEntries] = useState(
    () => base.schedule?.map((text) => parse(text, base.titles, base.series)) ?? [],
  );
  const owned = base.source === "file";
  const disabled = owned || readOnly.value;
  async function submit(value: Values) {
    const channel = base.channel ?? value("channel");
    const seconds = (name: string, unit = 1) => (value(name) ? Math.round(unit * Number(value(name))) : undefined);
    const request = {
      schedule: entries.map(textOf),
      time_zone: value("time_zone"),
      dvr: seconds("dvr", 3600),
      segment_duration: seconds("segment_duration"),
      window: seconds("window"),
      retention: seconds("retention"),
    };
    const params = { path: { channel } };
    const saved = await save((version) =>
      body(api.PUT("/api/v1/schedules/{channel}", { params, body: { ...request, version } })),
    );
    if (saved && !base.channel) go(["schedules", channel]);
    return saved && `The schedule of ${base.title || channel} is saved.`;
  }
  const number = { type: "number", min: 0, placeholder: "As in the config" } as const;
  return (
    <Card title="Schedule">
      {owned && <Owned what="this schedule" />}
      <Form verb={base.channel ? "Save" : "Put on air"} submit={submit} disabled={disabled}>
        <div class="fields">
          {!base.channel && (
            <Field label="Name" name="channel" required hint="It is part of the URL: a-z, 0-9, - and _." />
          )}
          <Field
            label="Time zone"
            name="time_zone"
            initial={base.time_zone ?? Intl.DateTimeFormat().resolvedOptions().timeZone}
            suggestions={Intl.supportedValuesOf("timeZone")}
            hint="The entries' times are in this zone."
          />
          <Field
            {...number}
            label="DVR in hours"
            name="dvr"
            step="any"
            initial={base.dvr && Number((base.dvr / 3600).toFixed(4))}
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
              initial={base.segment_duration}
              hint="No video may have longer segments. After a change, viewers have to reload."
            />
            <Field
              {...number}
              label="Window in seconds"
              name="window"
              initial={base.window}
              hint="A playlist lists at least this much."
            />
            <Field
              {...number}
              label="Retention in seconds"
              name="retention"
              initial={base.retention}
              hint="Segments can be fetched for this long."
            />
          </div>
        </details>
        {conflict}
      </Form>
    </Card>
  );
}
