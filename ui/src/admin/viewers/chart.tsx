import { useState } from "preact/hooks";
import { api, Card, Failure, format, type Schema, usePoll } from "../ui";

/** A Point has a time in milliseconds, and a count that is null where it is not known. */
export type Point = [at: number, viewers: number | null];

const spans = { 3600: "Last hour", 900: "Last 15 minutes", 300: "Last 5 minutes" };
const short = new Intl.NumberFormat("en", { notation: "compact", maximumFractionDigits: 1 });

/** History charts the viewers of a channel, or of all. The count of `current` ends the curve. */
export function History({ channel, current }: { channel?: string; current?: Schema<"Viewers"> }) {
  const [span, setSpan] = useState(3600);
  const { data, error } = usePoll(
    (signal) => api.GET("/api/v1/viewers/history", { params: { query: { channel } }, signal }),
    [channel],
    10_000,
  );
  const past = data?.viewers.map((n, i): Point => [Date.parse(data.start) + i * data.step * 1000, n]) ?? [];
  const points = past.slice(0, past.findLastIndex(([, n]) => n !== null) + 1);
  if (current && Date.parse(current.at) > (points.at(-1)?.[0] ?? 0))
    points.push([Date.parse(current.at), current.viewers]);
  const choice = (
    <select aria-label="Time shown" onInput={(e) => setSpan(Number(e.currentTarget.value))}>
      {Object.entries(spans).map(([seconds, title]) => (
        <option key={seconds} value={seconds} selected={Number(seconds) === span}>
          {title}
        </option>
      ))}
    </select>
  );
  return (
    <Card title="Viewers over time" actions={choice}>
      <Failure error={error} />
      <Recent all={points} longest={span * 1000} />
    </Card>
  );
}

function Recent({ all, longest }: { all: Point[]; longest: number }) {
  const end = all.at(-1)?.[0] ?? Date.now();
  // A node that has just started fills the chart with what it has, from four minutes on.
  const span = Math.min(longest, Math.max(240_000, end - (all.find(([, n]) => n !== null)?.[0] ?? end)));
  const points = all.filter(([at]) => at >= end - span);
  const peak = highestOf(points);
  const say = (p?: Point) => `${format.count(p?.[1])} at ${format.clock(p?.[0])}`;
  return (
    <Chart
      title="Viewers"
      from={end - span}
      to={end}
      points={points}
      tick={format.time}
      summary={peak[1] ? `Peak: ${say(peak)}` : "No viewers in this time"}
      read={(time) => say(points.find(([at]) => at >= time) ?? points.at(-1))}
    />
  );
}

export const highestOf = (points: Point[]) =>
  points.reduce<Point>((most, p) => ((p[1] ?? 0) > (most[1] ?? 0) ? p : most), [0, 0]);

type ChartProps = {
  title: string;
  from: number;
  to: number;
  points: Point[];
  /** A second curve, to compare with. */
  beside?: Point[];
  /** Stretches of time that are tinted. */
  marks?: [from: number, to: number][];
  tick: (at: number) => string;
  /** It labels the vertical axis, whose top is at least 4. */
  level?: (n: number) => string;
  /** The text below the chart is the summary, or what `read` says of the time at the pointer. */
  summary: string;
  read: (at: number) => string;
};

export function Chart({ title, from, to, points, beside = [], marks = [], tick, level, summary, read }: ChartProps) {
  const [pointer, setPointer] = useState<number>();
  const top = roundUp(highestOf([...points, ...beside])[1] ?? 0);
  const x = (at: number) => Math.min(100, Math.max(0, (100 * (at - from)) / (to - from || 1))).toFixed(2);
  const timeAt = (share: number) => from + (to - from) * share;

  // Each run of known counts is one curve.
  function runsOf(all: Point[]) {
    const runs: { from: string; steps: string }[] = [];
    all.forEach(([at, n], i) => {
      if (n === null) return;
      if (all[i - 1]?.[1] == null) runs.push({ from: x(at), steps: "" });
      const run = runs.at(-1);
      if (run) run.steps += ` ${x(at)},${(100 * (1 - n / top)).toFixed(2)}`;
    });
    return runs;
  }
  const line = (runs: { steps: string }[]) => runs.map((run) => `M${run.steps}h0`).join("");
  const runs = runsOf(points);
  return (
    <>
      <div class="chart" role="img" aria-label={`${title} over time. ${summary}`}>
        <div>
          {[top, top / 2, 0].map((n) => (
            <span key={n}>{(level ?? short.format)(n)}</span>
          ))}
        </div>
        <svg
          viewBox="0 0 100 100"
          preserveAspectRatio="none"
          aria-hidden="true"
          onPointerLeave={() => setPointer(undefined)}
          onPointerMove={(e) => {
            const box = e.currentTarget.getBoundingClientRect();
            setPointer((e.clientX - box.left) / box.width);
          }}
        >
          <path d="M0 0H100M0 50H100M0 100H100" />
          <path class="marks" d={marks.map(([start, end]) => `M${x(start)} 0H${x(end)}V100H${x(start)}Z`).join("")} />
          <path class="area" d={runs.map((run) => `M${run.from},100${run.steps}V100Z`).join("")} />
          <path class="beside" d={line(runsOf(beside))} />
          <path class="curve" d={line(runs)} />
          {pointer !== undefined && <path class="cursor" d={`M${x(timeAt(pointer))} 0V100`} />}
        </svg>
        <div>
          {[0, 1, 2, 3, 4].map((quarters) => (
            <span key={quarters}>{tick(timeAt(quarters / 4))}</span>
          ))}
        </div>
      </div>
      <small>{pointer === undefined ? summary : read(timeAt(pointer))}</small>
    </>
  );
}

/** roundUp returns a round number above n whose half is whole. */
function roundUp(n: number) {
  const unit = 10 ** Math.floor(Math.log10(Math.max(1, n)));
  return unit * ([1.2, 1.6, 2, 3, 4, 6, 8].find((m) => m * unit > n && (m * unit) % 2 === 0 && m * unit >= 4) ?? 10);
}
