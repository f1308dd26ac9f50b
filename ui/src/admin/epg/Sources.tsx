import { api, Badge, Card, Empty, format, guessText, href, Note, now, type Schema, Table, usePoll } from "../ui";

function State({ of: s }: { of: Schema<"GuideSource"> }) {
  if (s.problem || s.guess) return <Badge tone="warn">needs attention</Badge>;
  if (s.ends && Date.parse(s.ends) < now()) return <Badge tone="warn">has ended</Badge>;
  return s.checked ? <Badge tone="good">up to date</Badge> : <Badge>loading</Badge>;
}

/** Sources lists the files and URLs of catalog.guide. */
export function Sources() {
  const request = (signal: AbortSignal) =>
    api.GET("/api/v1/catalog/channels", { params: { query: { limit: 1 } }, signal });
  const { data, error } = usePoll(request, [], 5000);
  const rows = data && (data.sources ?? []).map((s, index) => ({ ...s, index }));
  return (
    <Card>
      {rows?.map(
        (s) =>
          s.problem && (
            <Note key={s.index} tone="warn">
              {s.problem}
            </Note>
          ),
      )}
      {rows?.map(
        (s) =>
          s.guess && (
            <Note key={s.index} tone="warn">
              {s.source}: {guessText(s.guess)} Check the titles, and confirm or correct that in{" "}
              <a href={href(["settings"], { q: "Text encodings" })}>Text encodings</a>.
            </Note>
          ),
      )}
      <Table
        label="sources"
        rows={rows}
        id={(s) => String(s.index)}
        error={error}
        empty={
          <Empty icon="calendar" title="The EPG has no source">
            Add the URL of an XMLTV guide in <a href={href(["settings"], { q: "EPG" })}>Settings</a>.
          </Empty>
        }
        columns={[
          { title: "Source", kind: "title", cell: (s) => s.source },
          { title: "Partner lists", kind: "text", cell: (s) => s.lists?.join(", ") ?? "–" },
          {
            title: "Shift",
            cell: (s) => (s.shift ? `${s.shift > 0 ? "+" : "−"}${format.length(Math.abs(s.shift))}` : "–"),
          },
          { title: "Encoding", cell: (s) => s.encoding ?? s.guess?.encoding ?? "–" },
          { title: "State", cell: (s) => <State of={s} /> },
          { title: "Checked", cell: (s) => format.ago(s.checked) },
          { title: "Changed", cell: (s) => format.ago(s.read) },
          { title: "Channels", kind: "number", cell: (s) => format.count(s.channels) },
          { title: "Programmes", kind: "number", cell: (s) => format.count(s.programmes) },
          { title: "Ends", cell: (s) => (s.ends ? format.dateTime(s.ends) : "–") },
        ]}
      />
      {!!rows?.length && (
        <p class="dim">
          You change these sources, their shifts and their encodings in{" "}
          <a href={href(["settings"], { q: "EPG" })}>Settings</a>. A partner's channel takes its own list's EPG first.
          Otherwise a later source fills the gaps of the earlier ones.
        </p>
      )}
    </Card>
  );
}
