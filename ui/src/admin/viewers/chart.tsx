import { useState } from "preact/hooks";
import { api, Card, Failure, format, type Schema, usePoll } from "../ui";

/** A Point has a time in milliseconds, and a count that is null where it is not known. */
type Point = [at: number, viewers: number | null];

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
      <Chart all={points} longest={span * 1000} />
    </Card>
  );
}

function Chart({ all, longest }: { all: Point[]; longest: number }) {
  const [pointer, setPointer] = useState<number>();
  const end = all.at(-1)?.[0] ?? Date.now();
  // A node that has just started fills the chart with what it has, from four minutes on.
  const span = Math.min(longest, Math.max(240_000, end - (all.find(([, n]) => n !== null)?.[0] ?? end)));
  const points = all.filter(([at]) => at >= end - span);
  const peak = points.reduce<Point>((most, p) => ((p[1] ?? 0) > (most[1] ?? 0) ? p : most), [end, 0]);
  const top = roundUp(peak[1] ?? 0);
  const x = (at: number) => (100 * (1 - (end - at) / span)).toFixed(2);

  // Each run of known counts is one curve.
  const runs: { from: string; steps: string }[] = [];
  points.forEach(([at, n], i) => {
    if (n === null) return;
    if (points[i - 1]?.[1] == null) runs.push({ from: x(at), steps: "" });
    const run = runs.at(-1);
    if (run) run.steps += ` ${x(at)},${(100 * (1 - n / top)).toFixed(2)}`;
  });

  const read = pointer === undefined ? undefined : points.find(([at]) => at >= end - span * (1 - pointer));
  const summary = peak[1] ? `Peak: ${format.count(peak[1])} at ${format.clock(peak[0])}` : "No viewers in this time";
  return (
    <>
      <div class="chart" role="img" aria-label={`Viewers over time. ${summary}`}>
        <div>
          {[top, top / 2, 0].map((n) => (
            <span key={n}>{short.format(n)}</span>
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
          <path class="area" d={runs.map((run) => `M${run.from},100${run.steps}V100Z`).join("")} />
          <path class="curve" d={runs.map((run) => `M${run.steps}h0`).join("")} />
          {read && <path class="cursor" d={`M${x(read[0])} 0V100`} />}
        </svg>
        <div>
          {[4, 3, 2, 1, 0].map((quarters) => (
            <span key={quarters}>{format.time(end - (span * quarters) / 4)}</span>
          ))}
        </div>
      </div>
      <small>{read ? `${format.count(read[1])} at ${format.clock(read[0])}` : summary}</small>
    </>
  );
}

/** roundUp returns a round number above n whose half is whole. */
function roundUp(n: number) {
  const unit = 10 ** Math.floor(Math.log10(Math.max(1, n)));
  return unit * ([1.2, 1.6, 2, 3, 4, 6, 8].find((m) => m * unit > n && (m * unit) % 2 === 0 && m * unit >= 4) ?? 10);
}
