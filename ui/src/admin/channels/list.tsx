import { EncryptAll, Encrypted } from "../access/encryption";
import {
  api,
  Badge,
  Card,
  ChangeButton,
  Empty,
  format,
  go,
  has,
  href,
  listQuery,
  node,
  param,
  readOnly,
  setParams,
  Table,
  Thumbnail,
  usePoll,
  View,
} from "../ui";
import { countOf, useViewers } from "../viewers/quality";
import { BatchTools, Select, useSelection } from "./batch";
import { startOf } from "./event";
import { type Channel, inputName, pathOf, Start, Status, statuses, titleOf } from "./parts";

export function ChannelList() {
  const query = { ...listQuery(), state: param("state") || undefined, order: param("sort") || "status" };
  const { data, error } = usePoll((signal) => api.GET("/api/v1/channels", { params: { query }, signal }), [query]);
  const selection = useSelection(query);
  const selects = has("origin") && !readOnly.value;
  const watched = useViewers().data;
  const viewers = new Map(watched?.channels.map((c) => [c.channel, c]));
  const counts = data?.counts;
  const rows = data?.channels;
  const buttons = (
    <>
      {has("origin") && (
        <ChangeButton icon="upload" onClick={() => go(["channels"], { import: 1 })}>
          Import a list
        </ChangeButton>
      )}
      <ChangeButton icon="add" kind="primary" onClick={() => go(["channels"], { add: 1 })}>
        Add a channel
      </ChangeButton>
    </>
  );
  if (data && !counts?.all && !error) {
    return (
      <View title="Channels">
        <Card>
          <Empty icon="channel" title="Put your first channel on air" action={buttons}>
            Push it from OBS, or let weir read a camera, a multicast stream or a provider's list.
          </Empty>
        </Card>
      </View>
    );
  }
  const filters: [string, string, number | undefined][] = [
    ["", "All", counts?.all],
    ["problem", "With problems", counts?.problems],
    ...Object.entries(statuses).map(([key, [title]]): (typeof filters)[0] => [key, title, counts?.statuses[key]]),
  ];
  const filter = (
    <select aria-label="Status" onChange={(e) => setParams({ state: e.currentTarget.value })}>
      {filters
        .filter(([key, , n]) => n || key === param("state"))
        .map(([key, title, n]) => (
          <option key={key} value={key} selected={key === param("state")}>
            {title} ({format.count(n ?? 0)})
          </option>
        ))}
    </select>
  );
  return (
    <View
      title="Channels"
      about={counts && `${format.count(counts.statuses.live ?? 0)} of ${format.count(counts.all)} live`}
      actions={
        <>
          {has("origin") && <EncryptAll />}
          {buttons}
        </>
      }
    >
      <Card>
        <Table
          label="channels"
          rows={rows}
          id={(c) => c.channel}
          total={data?.total}
          error={error}
          search
          sort="status"
          tools={
            <>
              {filter}
              {selects && <BatchTools selection={selection} filter={query} total={data?.total ?? 0} />}
            </>
          }
          empty="No channel has this status."
          columns={[
            selects && { title: "Selected", kind: "select", cell: (c) => <Select of={c} selection={selection} /> },
            has("origin") && {
              title: "Picture",
              kind: "picture",
              cell: (c) => <Thumbnail path={c.status === "live" && !c.encoder?.on_demand ? pathOf(c) : c.logo} />,
            },
            { title: "Channel", kind: "title", sort: "name", cell: (c) => <Title of={c} /> },
            { title: "Status", sort: "status", cell: (c) => <Status of={c} /> },
            rows?.some(startOf) && { title: "Event", cell: (c) => startOf(c) && format.dateTime(startOf(c)) },
            rows?.some((c) => c.number) && { title: "Number", sort: "number", cell: format.channelNumber },
            rows?.some((c) => c.tags) && { title: "Groups", cell: (c) => c.tags?.join(", ") },
            { title: "Source", kind: "detail", cell: (c) => <span class="dim">{sourceOf(c)}</span> },
            node.value.fleet && { title: "Origin", cell: (c) => c.placement?.origin ?? "–" },
            watched && {
              title: "Viewers",
              kind: "number",
              cell: (c) => countOf(viewers.get(c.channel) ?? { viewers: 0 }),
            },
            rows?.some((c) => c.status === "stopped") && {
              title: "Actions",
              kind: "actions",
              cell: (c) => c.status === "stopped" && <Start of={c} />,
            },
          ]}
        />
      </Card>
    </View>
  );
}

function Title({ of: c }: { of: Channel }) {
  const [problem, ...more] = c.problems ?? [];
  return (
    <>
      <a href={href(["channels", c.channel])}>{titleOf(c)}</a> {c.hidden && <Badge>hidden</Badge>} <Encrypted of={c} />
      {c.title && <small>{c.channel}</small>}
      {problem && (
        <small class="warn">
          {problem} {more.length > 0 && `(+${more.length})`}
        </small>
      )}
    </>
  );
}

/** sourceOf says in a few words what feeds a channel. */
function sourceOf(c: Channel) {
  const named = c.failover?.encoders.find((e) => e.on_air)?.name;
  if (c.schedule) return "Schedule";
  if (named) return `Encoder ${named}`;
  const input = c.encoder?.input ?? c.encoder?.inputs[0]?.input ?? "publish";
  const [, protocol, host] = input.match(/^(\w+):\/\/(?:[^/@]*@)?([^/?|]*)/) ?? [];
  return protocol ? `${protocol.toUpperCase()} ${host}` : inputName(input);
}
