// The figures of the whole period: the main ones, the start times, how far videos play, and the cost.
import { Card, Facts, Figure, format, Table } from "../ui";
import { change, money, stillWatching } from "./numbers";
import { CSV, type Figures, hoursOf, isEmpty, type Props, type Report, some, viewersOf } from "./parts";

export function Totals({ of: { total: f, earlier } }: { of: Report }) {
  const before = earlier && !isEmpty(earlier.total) ? earlier.total : undefined;
  function figure(
    title: string,
    value: (f: Figures) => number | null | undefined,
    text: (n: number, f: Figures) => string,
    basis: string,
  ) {
    const textOf = (f: Figures) => text(value(f) ?? Number.NaN, f);
    const grown = before && change(value(f), value(before));
    return (
      <Figure title={title} value={textOf(f)}>
        {basis}
        {before && (
          <span class="change">
            {grown && <b>{grown} </b>}
            {grown ? "from" : "Earlier:"} {textOf(before)}
          </span>
        )}
      </Figure>
    );
  }
  const all = f.viewers === null ? "all viewers" : some(f, f.viewers);
  const reporting = f.reporting === null ? "the reporting players" : `${viewersOf(f, f.reporting)} of ${all}`;
  const reported = f.stalled_share === null ? "no player reported" : `reported by ${reporting}`;
  const distinct = f.margin ? `distinct, ±\u00a0${format.percent(f.margin)}` : "distinct";
  return (
    <dl class="figures">
      {figure(
        "Viewers",
        (f) => f.viewers,
        (_, f) => viewersOf(f),
        f.viewers === null ? "not known for this period" : distinct,
      )}
      {figure("Peak", (f) => f.peak, format.count, f.peak_at ? `on ${format.dateTime(f.peak_at)}` : "at the same time")}
      {figure("Hours watched", (f) => f.hours, hoursOf, `by ${all}`)}
      {figure("Starts", (f) => f.starts, format.count, `by ${all}`)}
      {figure("Refusals", (f) => f.refusals, format.count, "of all who tried to play")}
      {figure("Time stalled", (f) => f.stalled_share, format.percent, reported)}
      {figure(
        "First frame",
        (f) => f.start_times?.mean,
        format.duration,
        f.start_times ? `mean of ${format.plural(f.start_times.starts, "reported start")}` : "no player reported",
      )}
      {figure(
        "Player errors",
        (f) => (f.stalled_share === null && !f.errors ? null : f.errors),
        format.count,
        reported,
      )}
      {figure("Bit rate", (f) => f.bitrate, format.bitrate, `mean of ${all}`)}
      {figure("Data", (f) => f.edge_bytes + f.cdn_bytes, format.bytes, `sent to ${all}`)}
    </dl>
  );
}

type Bar = { name: string; share: number; tone?: string };

function Bars({ label, all }: { label: string; all: Bar[] }) {
  const most = Math.max(...all.map((bar) => bar.share)) || 1;
  return (
    <ul class="bars" aria-label={label}>
      {all.map(({ name, share, tone }) => (
        <li key={name}>
          <span>{name}</span>
          <progress class={tone} value={share / most} aria-hidden="true" />
          <span>{format.percent(share)}</span>
        </li>
      ))}
    </ul>
  );
}

export function StartTimes(props: Props) {
  const { total } = props.of;
  const times = total.start_times;
  if (!times) return null;
  const bars = times.classes.map(({ up_to, starts }, i): Bar => {
    const from = times.classes[i - 1]?.up_to ?? 0;
    return {
      name: up_to === null ? `over ${from} s` : from ? `${from} to ${up_to} s` : `up to ${up_to} s`,
      share: starts / times.starts,
      tone: from >= 2 ? "warn" : undefined,
    };
  });
  return (
    <Card title="Time to the first frame" actions={<CSV {...props} table="starts" what="the start times" />}>
      <Bars label="Start times" all={bars} />
      <small>
        {format.percent(times.slow)} took over 2&nbsp;s. Players reported {format.plural(times.starts, "start")}
        {total.starts >= times.starts && ` of ${format.count(total.starts)}`}.
      </small>
    </Card>
  );
}

export const playbacksOf = (f: Figures) => f.reached?.reduce((sum, n) => sum + n, 0) ?? 0;

export function Finishing({ of: { total } }: { of: Report }) {
  if (!total.reached || !playbacksOf(total)) return null;
  const bars = stillWatching(total.reached).map((share, i) => ({ name: i ? `${10 * i} %` : "The start", share }));
  return (
    <Card title="How far videos are watched">
      <Bars label="Playbacks that reached each tenth of a video" all={bars} />
      <small>
        Of {format.plural(playbacksOf(total), "playback")}, {format.percent(total.finished)} reached the last tenth. On
        average they reached {format.percent(total.progress)} of the video.
      </small>
    </Card>
  );
}

export function Cost(props: Props) {
  const { cost, total } = props.of;
  const about = (amount: number | null) => (amount === null ? "No price" : money(amount, cost.currency));
  const share = total.edge_bytes / (total.edge_bytes + total.cdn_bytes);
  const priced = cost.saved !== null && cost.total !== null;
  return (
    <Card title="Cost" actions={cost.cdns.length > 0 && <CSV {...props} table="cost" what="the cost" />}>
      <Facts
        of={{
          "Own edges sent": `${format.bytes(total.edge_bytes)}, ${format.percent(share)} of all data`,
          "Own edges saved": cost.saved !== null && about(cost.saved),
          "CDNs cost": cost.cdns.length > 0 && cost.total !== null && about(cost.total),
        }}
      />
      <Table
        label="costs"
        rows={cost.cdns}
        id={(c) => c.cdn}
        empty="No CDN has sent anything."
        columns={[
          { title: "CDN", kind: "title", cell: (c) => c.cdn },
          { title: "Data", kind: "number", cell: (c) => `≈\u00a0${format.bytes(c.bytes)}` },
          { title: "Cost", kind: "number", cell: (c) => about(c.cost) },
        ]}
      />
      <small>
        {cost.saved !== null && "The saving is what the cheapest CDN would have charged. Prices are today's. "}
        {!priced && "Give each CDN a price in Settings to see its cost, and what the own edges save."}
      </small>
    </Card>
  );
}
