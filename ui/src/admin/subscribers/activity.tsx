import { useState } from "preact/hooks";
import { api, Badge, Card, type Column, format, Loaded, type Schema, Table, usePoll } from "../ui";

type Playback = Schema<"SubscriberPlayback">;
type Refusal = Schema<"SubscriberRefusal">;
type Event = Playback | Refusal;

const usualRows = 10;
const kinds = { live: "", catch_up: " (catch-up)", video: " (video)" };

const title: Column<Event> = {
  title: "Title",
  kind: "title",
  cell: (e) => (e.title ? <bdi>{e.title + kinds[e.kind ?? "live"]}</bdi> : "Login or lists"),
};
const device: Column<Event> = {
  title: "Device",
  cell: (e) => (
    <bdi class="device" title={e.user_agent}>
      {e.device}
    </bdi>
  ),
};
const edge: Column<Event> = { title: "Edge", cell: (e) => e.edge };

function place({ country, network }: Playback) {
  if (!network) return "–";
  return (
    <>
      {country && format.country(country)} <code class="dim">{network}</code>
    </>
  );
}

function length(p: Playback) {
  if (p.playing) return <Badge tone="good">Playing</Badge>;
  const known = format.duration((Date.parse(p.until) - Date.parse(p.at)) / 1000);
  if (!p.overdue) return known;
  return (
    <>
      {known} or more <small>No report since {format.time(p.until)}</small>
    </>
  );
}

function stalls(p: Playback): string {
  if (!p.reports) return "–";
  if (!p.stalls) return "None";
  return p.stalled_seconds ? `${p.stalls} (${format.duration(p.stalled_seconds)})` : format.count(p.stalls);
}

const playbackColumns: Column<Playback>[] = [
  title,
  { title: "Began", cell: (p) => format.dateTime(p.at) },
  { title: "Length", cell: length },
  device,
  { title: "Place", cell: place },
  edge,
  { title: "Time to start", kind: "number", cell: (p) => (p.start_seconds ? format.duration(p.start_seconds) : "–") },
  { title: "Stalls", kind: "number", cell: stalls },
  { title: "Errors", kind: "number", cell: (p) => (p.reports ? format.count(p.errors ?? 0) : "–") },
];

const refusalColumns: Column<Refusal>[] = [
  title,
  { title: "Last", cell: (r) => <span title={`First on ${format.dateTime(r.at)}`}>{format.dateTime(r.until)}</span> },
  {
    title: "Reason",
    kind: "text",
    cell: (r) => (
      <>
        {r.explanation} <code class="dim">{r.reason}</code>
      </>
    ),
  },
  device,
  edge,
  { title: "Times", kind: "number", cell: (r) => format.count(r.count) },
];

/** Activity shows what a subscriber was refused and has played, for when they call. */
export function Activity({ name }: { name: string }) {
  const params = { path: { name } };
  const poll = usePoll((signal) => api.GET("/api/v1/subscribers/{name}/activity", { params, signal }), [name], 5000);
  return (
    <Loaded of={poll}>
      {(a) =>
        a.kept ? (
          <>
            <Events label="refusals" rows={a.refusals} columns={refusalColumns} />
            <Events label="playbacks" rows={a.playbacks} columns={playbackColumns} />
          </>
        ) : (
          <p class="dim">Playbacks and refusals are not kept (activity.keep).</p>
        )
      }
    </Loaded>
  );
}

function Events<Row extends Event>({ label, rows, columns }: { label: string; rows: Row[]; columns: Column<Row>[] }) {
  const [all, setAll] = useState(false);
  const toggle = rows.length > usualRows && (
    <button type="button" onClick={() => setAll(!all)}>
      {all ? "Show fewer" : `Show all ${rows.length}`}
    </button>
  );
  return (
    <Card title={`Recent ${label}`} actions={toggle}>
      <Table
        label={label}
        columns={columns}
        rows={all ? rows : rows.slice(0, usualRows)}
        id={(row) => String(rows.indexOf(row))}
        empty={`There were no ${label} in the last two weeks.`}
      />
    </Card>
  );
}
