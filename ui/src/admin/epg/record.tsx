// Recording programmes, and the list of recordings.
import { api, Badge, Card, ChangeButton, Empty, format, href, now, paged, type Schema, Table, usePoll } from "../ui";

type Recording = Schema<"Recording">;
type Programme = Schema<"Programme">;

export const useRecordings = () => usePoll((signal) => api.GET("/api/v1/recordings", { signal }), [], 5000);

export const span = (p: { start: string; end: string }) => `${format.time(p.start)}–${format.time(p.end)}`;

/** A video may lack so many seconds and still be whole, since a feed seldom begins or ends on the second. */
const slack = 5;

/** lacksEnd is true if a programme goes on after its recording. */
const lacksEnd = (r: Recording, p: Programme) => Date.parse(p.end) > Date.parse(r.end) + 1000 * (r.after + slack);

const lacksStart = (r: Recording, p: Programme) =>
  Date.parse(p.start) < Date.parse(r.start) - 1000 * (r.before + slack);

/** State says how a recording stands, and with a programme how much of that it has. */
function State({ recording: r, of: p }: { recording: Recording; of?: Programme }) {
  if (r.state === "failed") return <Badge tone="bad">failed</Badge>;
  if (r.state === "done") {
    const lacks = r.error || (r.missing ?? 0) > slack || (p && (lacksStart(r, p) || lacksEnd(r, p)));
    return lacks ? <Badge tone="warn">partly recorded</Badge> : <Badge tone="good">recorded</Badge>;
  }
  if (Date.parse(r.end) <= now()) return <Badge tone={r.error ? "warn" : "info"}>not recorded yet</Badge>;
  const isAhead = Date.parse(r.start) > now();
  if (r.error) return <Badge tone="warn">{isAhead ? "cannot be recorded" : "not recording"}</Badge>;
  return <Badge tone="info">{isAhead ? "will be recorded" : "recording"}</Badge>;
}

/** recordingOf returns the recording that has a programme, or some of it. Either may have changed since the cut. */
function recordingOf(p: Programme, channel: string, all: Recording[] = []) {
  const [start, end] = [Date.parse(p.start), Date.parse(p.end)];
  const during = all.filter((r) => r.channel === channel && Date.parse(r.start) < end && Date.parse(r.end) > start);
  const named = during.filter((r) => r.title === p.title || r.title === `${p.title}: ${p.subtitle}`);
  const startsWithIt = (r: Recording) => Date.parse(r.start) === start;
  return named.find(startsWithIt) ?? named[0] ?? during.find(startsWithIt);
}

/** RecordButton shows how much of a programme is recorded, and offers what the DVR can add to that. */
export function RecordButton(props: { channel: string; keeps?: number; of: Programme; all?: Recording[] }) {
  const { channel, keeps, of: p } = props;
  const r = recordingOf(p, channel, props.all);
  const isKept = !!keeps && Date.parse(p.start) >= now() - 1000 * keeps;
  const goesOn = r?.state === "done" && Date.parse(r.start) === Date.parse(p.start) && lacksEnd(r, p);
  async function record() {
    const body = { channel, programme: p.title, at: p.start, asset: r?.asset };
    const { data } = await api.POST("/api/v1/recordings", { body });
    return data?.state === "done" ? `${p.title} is among the videos.` : `${p.title} becomes a video when it is over.`;
  }
  return (
    <>
      {r && (
        <a href={r.state === "done" ? href(["videos", r.asset]) : href(["epg"], { tab: "recordings" })}>
          <State recording={r} of={p} />
        </a>
      )}
      {isKept && props.all && (!r || goesOn || r.state === "failed") && (
        <ChangeButton icon="record" onClick={record}>
          {goesOn ? "Record the rest" : "Record"}
          <span class="offscreen"> {p.title}</span>
        </ChangeButton>
      )}
    </>
  );
}

export function Recordings() {
  const { data, error } = useRecordings();
  const pending = data?.recordings.filter((r) => r.state === "pending") ?? [];
  const all = data && [...pending, ...data.recordings.filter((r) => r.state !== "pending").reverse()];
  const cancel = async (r: Recording) => {
    await api.DELETE("/api/v1/recordings/{asset}", { params: { path: { asset: r.asset } } });
    return `The recording of ${r.title} is cancelled.`;
  };
  return (
    <Card>
      <Table
        label="recordings"
        {...paged(all, (r) => `${r.title} ${r.channel} ${r.asset}`)}
        id={(r) => r.asset}
        error={error}
        empty={
          <Empty icon="record" title="There are no recordings">
            Choose Record beside a programme of a channel with DVR. This list keeps a recording for seven days, and its
            video stays.
          </Empty>
        }
        columns={[
          {
            title: "Programme",
            kind: "title",
            cell: (r) => (
              <>
                {r.state === "done" ? <a href={href(["videos", r.asset])}>{r.title}</a> : r.title}
                {r.error && <small class="bad">{format.capital(r.error)}</small>}
                {!!r.missing && <small class="warn">{format.duration(r.missing)} of it is missing.</small>}
              </>
            ),
          },
          { title: "Channel", cell: (r) => <a href={href(["epg", r.channel])}>{r.channel}</a> },
          { title: "Time", cell: (r) => `${format.date(r.start)}, ${span(r)}` },
          { title: "State", cell: (r) => <State recording={r} /> },
          {
            title: "Actions",
            kind: "actions",
            cell: (r) => r.state !== "done" && <ChangeButton onClick={() => cancel(r)}>Cancel</ChangeButton>,
          },
        ]}
      />
    </Card>
  );
}
