// Who watches now, by channel, edge, country, rendition and network, and their players' errors.
import { type Column, format, href, Note, paged, param, type Schema, Table } from "../ui";
import { countOf, stalling, stallingColumn, startColumn, worstEdgeColumn } from "./quality";

type Props = { of: Schema<"Viewers"> };

const noViewers = "No viewers are watching now.";

export const channelColumn: Column<{ channel: string }> = {
  title: "Channel",
  kind: "title",
  cell: ({ channel }) => <a href={href(["viewers"], { channel })}>{channel}</a>,
};

export function ByChannel({ of }: Props) {
  const sort = param("sort");
  const key = (c: Schema<"ChannelViewers">) =>
    (sort === "stalling" ? stalling(c.quality) : sort === "start" ? c.quality.first_frame : c.viewers) ?? 0;
  return (
    <Table
      label="channels"
      {...paged(
        of.channels.toSorted((a, b) => key(b) - key(a)),
        (c) => c.channel,
      )}
      id={(c) => c.channel}
      sort="viewers"
      empty={noViewers}
      columns={[
        channelColumn,
        { title: "Viewers", kind: "number", sort: "viewers", cell: countOf },
        { ...stallingColumn, sort: "stalling" },
        { ...startColumn, sort: "start" },
        of.edges.length > 1 && worstEdgeColumn,
      ]}
    />
  );
}

export function ByEdge({ of }: Props) {
  return (
    <Table
      label="edges"
      {...paged(of.edges, (e) => e.edge)}
      id={(e) => e.edge}
      empty={noViewers}
      columns={[
        { title: "Edge", kind: "title", cell: (e) => [e.edge, e.error && <small class="bad">{e.error}</small>] },
        { title: "Viewers", kind: "number", cell: (e) => (e.error ? "–" : countOf(e)) },
        stallingColumn,
        startColumn,
        { title: "Bit rate", kind: "number", cell: (e) => format.bitrate(e.quality.bitrate) },
        { title: "Latency", kind: "number", cell: (e) => format.duration(e.quality.latency) },
      ]}
    />
  );
}

/** ByShare sums the channels' viewers by country or by rendition. */
export function ByShare({ of, by }: Props & { by: "countries" | "renditions" }) {
  const sums = new Map<string, number>();
  for (const [key, n] of of.channels.flatMap((c) => Object.entries(c[by]))) {
    const name = (by === "countries" ? format.country(key) : key) || "Other";
    sums.set(name, (sums.get(name) ?? 0) + n);
  }
  const all = of.channels.reduce((sum, c) => sum + c.viewers, 0) || 1;
  return (
    <Table
      label={by}
      {...paged(
        [...sums].sort((a, b) => b[1] - a[1]),
        ([name]) => name,
      )}
      id={([name]) => name}
      empty={
        of.viewers ? "No viewer's country is known. Set tokens.countries_file to a database of countries." : noViewers
      }
      columns={[
        { title: by === "countries" ? "Country" : "Rendition", kind: "title", cell: ([name]) => name },
        { title: "Viewers", kind: "number", cell: ([, n]) => format.count(n) },
        {
          title: "Share",
          cell: ([, n]) => [<progress key="bar" value={n / all} aria-hidden="true" />, format.percent(n / all)],
        },
      ]}
    />
  );
}

export function ByNetwork({ of }: Props) {
  const worstFirst = of.networks.toSorted((a, b) => b.quality.stalling - a.quality.stalling);
  return (
    <>
      {param("channel") && <Note>Networks are counted over all channels.</Note>}
      <Table
        label="networks"
        {...paged(worstFirst, (n) => n.network)}
        id={(n) => n.network}
        empty="No player reports its quality now. Players report by CMCD, as weir's own player does."
        columns={[
          { title: "Network", kind: "title", cell: (n) => n.network },
          { title: "Players", kind: "number", cell: (n) => format.count(n.quality.reporting) },
          stallingColumn,
          startColumn,
          of.edges.length > 1 && worstEdgeColumn,
        ]}
      />
    </>
  );
}

export function PlayerErrors({ of }: Props) {
  return (
    <Table
      label="errors"
      {...paged(
        of.errors.map((e, i) => ({ ...e, i })),
        (e) => `${e.code} ${e.channel} ${e.network} ${e.edge}`,
      )}
      id={(e) => String(e.i)}
      empty="No player has reported an error."
      columns={[
        { title: "Error", kind: "title", cell: (e) => e.code },
        { title: "Time", cell: (e) => format.clock(e.at) },
        { ...channelColumn, kind: undefined },
        { title: "Network", cell: (e) => e.network },
        { title: "Edge", cell: (e) => e.edge },
      ]}
    />
  );
}
