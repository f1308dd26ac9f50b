// Recording programmes, and the list of recordings.
import { api, Badge, Card, ChangeButton, Empty, format, href, now, paged, type Schema, Table, usePoll } from "../ui";

type Recording = Schema<"Recording">;

export const useRecordings = () => usePoll((signal) => api.GET("/api/v1/recordings", { signal }), [], 5000);

export const span = (p: { start: string; end: string }) => `${format.time(p.start)}–${format.time(p.end)}`;

function State({ recording: r }: { recording: Recording }) {
  if (r.state === "done") return <Badge tone="good">recorded</Badge>;
  if (r.state === "failed") return <Badge tone="bad">failed</Badge>;
  if (r.error) return <Badge tone="warn">not recorded yet</Badge>;
  return <Badge tone="info">{Date.parse(r.start) > now() ? "will be recorded" : "recording"}</Badge>;
}

/** RecordButton records a programme, or shows that it is recorded. It shows nothing if the DVR lacks its start. */
export function RecordButton(props: { channel: string; keeps?: number; of: Schema<"Programme">; all?: Recording[] }) {
  const { channel, keeps, of: p } = props;
  const start = Date.parse(p.start);
  const recording = props.all?.find((r) => r.channel === channel && Date.parse(r.start) === start);
  if (recording) {
    return (
      <a href={recording.state === "done" ? href(["videos", recording.asset]) : href(["epg"], { tab: "recordings" })}>
        <State recording={recording} />
      </a>
    );
  }
  if (!keeps || start < now() - 1000 * keeps) return null;
  async function record() {
    const { data } = await api.POST("/api/v1/recordings", { body: { channel, programme: p.title, at: p.start } });
    return data?.state === "done" ? `${p.title} is among the videos.` : `${p.title} becomes a video when it is over.`;
  }
  return (
    <ChangeButton icon="record" onClick={record}>
      Record<span class="offscreen"> {p.title}</span>
    </ChangeButton>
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
                {r.error && <small class="bad">{r.error}</small>}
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
