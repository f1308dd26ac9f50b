// Which channel of the EPG's sources a channel takes its programmes from.
import { useState } from "preact/hooks";
import {
  Action,
  api,
  Card,
  Empty,
  Failure,
  Field,
  format,
  href,
  listQuery,
  Note,
  type Schema,
  Table,
  usePoll,
  type Values,
} from "../ui";

const labelOf = (s: Schema<"Station">) => (s.title === s.guide_id ? s.title : `${s.title} (${s.guide_id})`);

function stateOf(c: Schema<"GuideChannel">) {
  if (c.by_name) return labelOf(c.by_name);
  return c.guide_id ? `No programmes for the ID ${c.guide_id}` : "Its name fits none, or several";
}

/** Matches lists the channels that have found no EPG, or those that have found it by their name. */
export function Matches({ epg }: { epg: "missing" | "by_name" }) {
  const query = { ...listQuery(), epg };
  const request = (signal: AbortSignal) => api.GET("/api/v1/catalog/channels", { params: { query }, signal });
  const { data, error } = usePoll(request, [query], 3000);
  const none = epg === "missing" ? "No channel lacks an EPG" : "No channel has found its EPG by name";
  return (
    <Card>
      {data && !data.sources && (
        <Note>
          The EPG has no source. Add one in <a href={href(["settings"], { q: "EPG" })}>Settings</a>.
        </Note>
      )}
      <Table
        label="channels"
        rows={data?.channels}
        id={(c) => c.channel}
        total={data?.total}
        search={!!data?.total || !!query.q}
        error={error}
        empty={
          <Empty icon="calendar" title={none}>
            A channel without an EPG ID takes the programmes of the one channel in your sources that has its name.
          </Empty>
        }
        columns={[
          { title: "Channel", kind: "title", cell: (c) => <a href={href(["epg", c.channel])}>{c.title}</a> },
          { title: "In the EPG's sources", kind: "text", cell: stateOf },
          { title: "Actions", kind: "actions", cell: (c) => <ChooseEPG name={c.channel} title={c.title} /> },
        ]}
      />
    </Card>
  );
}

/** ChooseEPG is a button that sets a channel's EPG ID to one that the sources have. */
export function ChooseEPG({ name, title }: { name: string; title: string }) {
  async function submit(value: Values) {
    const body = { guide_id: value("guide_id") };
    await api.PATCH("/api/v1/catalog/channels/{name}", { params: { path: { name } }, body });
    return `The EPG of ${title} is saved.`;
  }
  return (
    <Action label="Choose EPG" title={`The EPG of ${title}`} verb="Save" submit={submit}>
      <Stations like={title} />
    </Action>
  );
}

function Stations({ like }: { like: string }) {
  const [q, setQ] = useState("");
  const query = { like, q, limit: 30 };
  const { data, error } = usePoll(
    (signal) => api.GET("/api/v1/catalog/stations", { params: { query }, signal }),
    [query],
    0,
  );
  const found = (data?.stations ?? []).map((s): [string, string] => [s.guide_id, labelOf(s)]);
  return (
    <>
      <Field label="Search the sources" name="q" value={q} onInput={setQ} placeholder="A name or an ID" />
      <Failure error={error} />
      <Field
        key={found.join()}
        label="Programmes of"
        name="guide_id"
        initial={found[0]?.[0]}
        options={[...found, ["", "Whichever has its name"], ["none", "No channel"]]}
        hint={data && `${format.plural(data.total, "channel")} found. The most similar names come first.`}
      />
    </>
  );
}
