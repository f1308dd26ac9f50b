import {
  api,
  Badge,
  Card,
  Empty,
  format,
  href,
  listQuery,
  Note,
  now,
  param,
  type Schema,
  Table,
  Tabs,
  usePoll,
  View,
} from "../ui";
import { useListing } from "../videos/listing";
import { WithOrigin } from "../videos/shared";
import { ChannelEPG } from "./ChannelEPG";
import { ChooseEPG, Matches } from "./Matches";
import { RecordButton, Recordings, span, useRecordings } from "./record";
import { Sources } from "./Sources";

export function EPG({ path: [name] }: { path: string[] }) {
  return (
    <WithOrigin title="EPG">
      {name ? (
        <OneChannel name={name} />
      ) : (
        <View title="EPG">
          <Tabs
            tabs={{
              "": "Now and next",
              missing: "Without EPG",
              by_name: "Found by name",
              recordings: "Recordings",
              sources: "Sources",
            }}
          />
          <Tab />
        </View>
      )}
    </WithOrigin>
  );
}

function Tab() {
  const tab = param("tab");
  if (tab === "missing" || tab === "by_name") return <Matches key={tab} epg={tab} />;
  if (tab === "recordings") return <Recordings />;
  return tab === "sources" ? <Sources /> : <NowAndNext />;
}

function OneChannel({ name }: { name: string }) {
  const { data } = useListing("channels", name);
  return (
    <View
      title={data?.title || name}
      back={{ title: "EPG", href: href(["epg"]) }}
      actions={
        <>
          <ChooseEPG name={name} title={data?.title || name} />
          <a class="button" href={href(["channels", name])}>
            Open the channel
          </a>
        </>
      }
    >
      <ChannelEPG name={name} />
    </View>
  );
}

function Slot({ of: p }: { of?: Schema<"Programme"> }) {
  if (!p) return <span class="dim">No programme</span>;
  const [start, end] = [Date.parse(p.start), Date.parse(p.end)];
  return (
    <>
      {p.title}
      <small>
        {start <= now() && <progress value={(now() - start) / (end - start)} aria-label="Part that has aired" />}
        {start - now() > 12 * 3600_000 && `${format.date(start)}, `}
        {span(p)}
      </small>
    </>
  );
}

function NowAndNext() {
  const query = listQuery();
  const request = (signal: AbortSignal) => api.GET("/api/v1/catalog/channels", { params: { query }, signal });
  const { data, error } = usePoll(request, [query], 5000);
  const recordings = useRecordings().data?.recordings;
  const rows = data?.channels;
  return (
    <Card>
      {data?.sources?.some((s) => s.problem) && (
        <Note tone="warn">
          A source of the EPG needs attention. <a href={href(["epg"], { tab: "sources" })}>Show the sources</a>
        </Note>
      )}
      {!!rows?.length && rows.every((c) => !c.now && !c.next) && (
        <Note>
          These channels have no EPG. Open one to add programmes, or add an EPG source in{" "}
          <a href={href(["settings"], { q: "EPG" })}>Settings</a>.
        </Note>
      )}
      <Table
        label="channels"
        rows={rows}
        id={(c) => c.channel}
        total={data?.total}
        search={!!data?.total || !!query.q}
        error={error}
        empty={
          <Empty icon="calendar" title="The EPG needs channels" action={<a href={href(["channels"])}>Add a channel</a>}>
            It shows what is on each channel, and records programmes as videos.
          </Empty>
        }
        columns={[
          {
            title: "Channel",
            kind: "title",
            cell: (c) => (
              <>
                <a href={href(["epg", c.channel])}>{c.title}</a> {c.hidden && <Badge>hidden</Badge>}
                <small>
                  {[c.sub_number ? `${c.number}.${c.sub_number}` : c.number, c.title !== c.channel && c.channel]
                    .filter(Boolean)
                    .join(" · ")}
                </small>
              </>
            ),
          },
          { title: "Now", kind: "text", cell: (c) => <Slot of={c.now} /> },
          { title: "Next", kind: "text", cell: (c) => <Slot of={c.next} /> },
          {
            title: "Actions",
            kind: "actions",
            cell: (c) => c.now && <RecordButton channel={c.channel} keeps={c.keeps} of={c.now} all={recordings} />,
          },
        ]}
      />
    </Card>
  );
}
