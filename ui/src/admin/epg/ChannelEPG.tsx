// One day of a channel's EPG, in the browser's time zone.
import { ReportLink } from "../reports/link";
import { local } from "../reports/period";
import {
  Action,
  api,
  Badge,
  Card,
  Empty,
  format,
  href,
  Icon,
  now,
  paged,
  param,
  type Schema,
  setParams,
  Table,
  usePoll,
  type Values,
} from "../ui";
import { EditProgramme, ProgrammeFields, programmeOf, route } from "./programme";
import { RecordButton, span, useRecordings } from "./record";

type Programme = Schema<"Programme">;

/** midnight returns the start of the day that is some days after one. A day may have 23 or 25 hours. */
const midnight = (day: Date, days = 0) => new Date(day.getFullYear(), day.getMonth(), day.getDate() + days);

const isOn = (p: Programme) => Date.parse(p.start) <= now() && now() < Date.parse(p.end);

/** ChannelEPG is a card. It keeps its day, search and page in the URL. */
export function ChannelEPG({ name }: { name: string }) {
  const today = new Date(now());
  const asked = new Date(`${param("day")}T00:00`);
  const day = Number.isNaN(asked.getTime()) ? today : asked;
  const dayOf = (t: Date) => local(t).slice(0, 10);
  const path = { name };
  const query = { from: midnight(day).toISOString(), to: midnight(day, 1).toISOString() };
  const { data, error } = usePoll(
    (signal) => api.GET(route, { params: { path, query }, signal }),
    [name, query],
    10_000,
  );
  const recordings = useRecordings().data?.recordings;
  const isLost = (p: Programme) => Date.parse(p.end) <= Date.parse(data?.recorded_since ?? "");

  // Today's list starts shortly before what is on.
  const over = data?.programmes.filter((p) => Date.parse(p.end) <= now()).length ?? 0;
  const skipped = dayOf(day) === dayOf(today) && !param("earlier") && !param("q") ? Math.max(0, over - 3) : 0;

  // Not its title: another operator's change of that would close the row's dialog.
  const idOf = (p: Programme) => `${p.start} ${data?.programmes.filter((x) => x.start === p.start).indexOf(p)}`;

  async function add(value: Values) {
    const programme = programmeOf(value);
    await api.POST(route, { params: { path }, body: { programmes: [programme] } });
    setParams({ day: dayOf(new Date(programme.start)), earlier: Date.parse(programme.end) < now() ? 1 : 0 });
    return `${programme.title} is added.`;
  }
  const hour = (later: number) =>
    local(new Date(day.getFullYear(), day.getMonth(), day.getDate(), today.getHours() + later));
  const adding = (
    <Action label="Add a programme" icon="add" title="Add a programme" verb="Add" submit={add}>
      <ProgrammeFields of={{ title: "", start: hour(1), end: hour(2) }} />
    </Action>
  );
  const removing = (p: Programme) => (
    <Action
      label="Remove…"
      title={`Remove ${p.title}?`}
      verb="Remove"
      danger
      submit={() => api.DELETE(route, { params: { path, query: { from: p.start, to: p.end } } })}
    >
      <p>The EPG shows again what its other sources have for {span(p)}.</p>
    </Action>
  );
  const turn = (title: string, days: number) => (
    <button type="button" aria-label={title} onClick={() => setParams({ day: dayOf(midnight(day, days)) })}>
      <Icon name={days < 0 ? "left" : "right"} />
    </button>
  );
  return (
    <Card title={`${dayOf(day) === dayOf(today) ? "Today, " : ""}${format.date(day.getTime())}`} actions={adding}>
      <Table
        label="programmes"
        {...paged(data?.programmes.slice(skipped), (p) => `${p.title} ${p.subtitle ?? ""}`)}
        id={idOf}
        error={error}
        tools={
          <>
            {turn("Previous day", -1)}
            <input
              type="date"
              aria-label="Day"
              value={dayOf(day)}
              onInput={(e) => e.currentTarget.value && setParams({ day: e.currentTarget.value })}
            />
            {turn("Next day", 1)}
            {skipped > 0 && (
              <button type="button" class="quiet" onClick={() => setParams({ earlier: 1 })}>
                Show {format.plural(skipped, "earlier programme")}
              </button>
            )}
          </>
        }
        empty={
          <Empty icon="calendar" title="The EPG has nothing for this day">
            Add a programme, or add an EPG source in <a href={href(["settings"], { q: "EPG" })}>Settings</a> and give
            the channel its EPG ID.
          </Empty>
        }
        columns={[
          {
            title: "Time",
            cell: (p) => <span class={Date.parse(p.end) <= now() ? "meter dim" : "meter"}>{span(p)}</span>,
          },
          {
            title: "Programme",
            kind: "title",
            cell: (p) => (
              <>
                {[p.title, p.subtitle].filter(Boolean).join(": ")} {isOn(p) && <Badge tone="info">now</Badge>}
                <small>{p.description}</small>
              </>
            ),
          },
          {
            title: "Actions",
            kind: "actions",
            cell: (p) => (
              <div class="row">
                {Date.parse(p.end) <= now() && <ReportLink channel={name} programme={p.start} of={p.title} />}
                <RecordButton channel={name} keeps={isLost(p) ? 0 : data?.keeps} of={p} all={recordings} />
                <EditProgramme channel={name} of={p} />
                {p.added && removing(p)}
              </div>
            ),
          },
        ]}
      />
      <small>
        Times are in {Intl.DateTimeFormat().resolvedOptions().timeZone}.
        {data && !data.keeps && " Programmes can be recorded only from a live channel with DVR or an archive."}
      </small>
    </Card>
  );
}
