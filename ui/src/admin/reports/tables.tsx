// The breakdowns of a report, and its titles.
import { Badge, Card, Field, format, href, listQuery, param, type Schema, setParams, Table } from "../ui";
import { money } from "./numbers";
import { CSV, Folded, hoursOf, type Props, resting, stalledColumn, viewersOf } from "./parts";
import type { Period } from "./period";
import { playbacksOf } from "./totals";

type Split = { title: string; column: string; label: string; name?: (value: string) => string; internal?: boolean };

/** spelled writes a kind of device or a form of playback as the field does: IPTV app, MPEG-TS. */
const spelled = (value: string) =>
  format.capital(value.replace(/\b(tv|iptv|ll|hls|dash|mpeg|ts|mp4)\b/g, (letters) => letters.toUpperCase()));

const splits: Record<string, Split> = {
  country: { title: "Countries", column: "Country", label: "countries", name: format.country },
  device: { title: "Devices", column: "Device", label: "devices", name: spelled },
  form: { title: "Forms of playback", column: "Form", label: "forms of playback", name: spelled },
  network: { title: "Networks", column: "Network", label: "networks", internal: true },
  edge: { title: "Edges", column: "Edge", label: "edges", internal: true },
  cdn: { title: "CDNs", column: "CDN", label: "CDNs", internal: true },
  reason: {
    title: "Refusals",
    column: "Reason",
    label: "refusals",
    name: (code) => format.capital(format.words(code)),
    internal: true,
  },
};

const troubles: Record<string, string> = {
  stalls: "more stalls",
  slow_starts: "slow starts",
  refusals: "more refusals",
};

export function Breakdowns(props: Props) {
  return (
    <>
      {props.of.breakdowns.map(({ by, rows }) => {
        const split = splits[by];
        if (!split || !rows.length) return null;
        return (
          <div key={by} class={split.internal ? "internal" : undefined}>
            <Card title={split.title} actions={<CSV {...props} table={by} what={`the ${split.label}`} />}>
              <Breakdown split={split} rows={rows} refusals={props.of.total.refusals} />
            </Card>
          </div>
        );
      })}
    </>
  );
}

function Breakdown({ split, rows, refusals }: { split: Split; rows: Schema<"ReportRow">[]; refusals: number }) {
  const isReason = split === splits.reason;
  const toneOf = (row: { trouble?: string }, trouble: string) => (row.trouble === trouble ? "bad" : undefined);
  return (
    <Folded
      label={split.label}
      rows={rows}
      id={(r) => r.value}
      columns={[
        {
          title: split.column,
          kind: "title",
          cell: ({ value, text, trouble }) => (
            <>
              <bdi>{value === "(other)" ? "Other or unknown" : (text ?? split.name?.(value) ?? value)}</bdi>{" "}
              {trouble && <Badge tone="bad">{troubles[trouble] ?? trouble}</Badge>}
            </>
          ),
        },
        !isReason && { title: "Viewers", kind: "number", cell: (r) => resting(viewersOf(r), `${hoursOf(r.hours)} h`) },
        !isReason && stalledColumn,
        !isReason && {
          title: "First frame",
          kind: "number",
          cell: ({ start_times: times, ...r }) =>
            resting(
              format.duration(times?.mean),
              times && format.plural(times.starts, "start"),
              toneOf(r, "slow_starts"),
            ),
        },
        rows.some((r) => r.refusals) && {
          title: "Refusals",
          kind: "number",
          cell: (r) => <span class={toneOf(r, "refusals")}>{format.count(r.refusals)}</span>,
        },
        isReason && { title: "Share", kind: "number", cell: (r) => format.percent(r.refusals / refusals) },
      ]}
    />
  );
}

const kinds = { "": "All titles", channels: "Channels", videos: "Videos", series: "Series" };
const orders = { "": "Most watched", least: "Least watched" };

/** Library lists the titles, or the episodes of a series. Their links keep the params of `period`. */
export function Library(props: Props & { period: Period & { compare: string } }) {
  const { of, query, period } = props;
  if (of.title && !of.title.startsWith("/series/")) return null;
  const { offset, limit } = listQuery();
  const rows = of.titles.slice(offset, offset + limit);
  const choice = (label: string, name: string, options: Record<string, string>) => (
    <Field {...{ label, name, options }} value={param(name)} onInput={(value) => setParams({ [name]: value })} />
  );
  return (
    <Card title="Titles" actions={<CSV {...props} table="titles" what="the titles" />}>
      <Table
        label="titles"
        rows={rows.length || offset >= of.title_count ? rows : undefined}
        total={of.title_count}
        id={(t) => t.name}
        tools={
          <>
            {!query.channel && choice("Kind", "kind", kinds)}
            {choice("Order", "order", orders)}
          </>
        }
        empty="There are none of this kind."
        columns={[
          {
            title: "Title",
            kind: "title",
            cell: ({ name, title }) => (
              <>
                {name === "(other)" ? (
                  "Other titles"
                ) : (
                  <a href={href(["reports"], { channel: name, ...period })}>
                    <bdi>{title || name}</bdi>
                  </a>
                )}
                {title && title !== name && <small>{name}</small>}
              </>
            ),
          },
          { title: "Viewers", kind: "number", cell: (t) => viewersOf(t) },
          { title: "Peak", kind: "number", cell: (t) => format.count(t.peak) },
          { title: "Hours", kind: "number", cell: (t) => hoursOf(t.hours) },
          stalledColumn,
          rows.some(playbacksOf) && {
            title: "Finished",
            kind: "number",
            cell: (t) =>
              playbacksOf(t) > 0 && resting(format.percent(t.finished), format.plural(playbacksOf(t), "playback")),
          },
          rows.some(playbacksOf) && {
            title: "Mean progress",
            kind: "number",
            cell: (t) => playbacksOf(t) > 0 && format.percent(t.progress),
          },
          !query.channel &&
            rows.some((t) => t.cost) && {
              title: "CDN cost",
              kind: "number",
              cell: (t) => money(t.cost, of.cost.currency),
            },
        ]}
      />
    </Card>
  );
}
