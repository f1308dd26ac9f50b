// The curve of a report, beside that of the earlier period, with the problems of its time.
import { Card, format, now, param, type Schema, setParams } from "../ui";
import { Chart, highestOf, type Point } from "../viewers/chart";
import { outline } from "./numbers";
import { between, CSV, Folded, isEmpty, type Props } from "./parts";

type Step = Schema<"ReportPoint">;
type Measure = { title: string; value: (step: Step) => number | null; isShare?: boolean };

/** A share is drawn in parts of this, since the usual ones are below a percent. */
const whole = 10_000;

const viewers: Measure = { title: "Concurrent viewers", value: (s) => s.peak };
const measures = new Map<string, Measure>([
  ["", viewers],
  ["stalled", { title: "Stalling", value: (s) => s.stalled_share && whole * s.stalled_share, isShare: true }],
  ["starts", { title: "Starts", value: (s) => s.starts }],
  ["refusals", { title: "Refusals", value: (s) => s.refusals }],
]);

/** The history lacks up to so many of the last milliseconds. */
const uncounted = 150_000;
const day = 86_400_000;

function ticksFor(span: number) {
  if (span <= 1.5 * day) return format.time;
  const time = { weekday: "short", hour: "2-digit", minute: "2-digit" } as const;
  const options =
    span <= 4 * day ? time : ({ month: "short", [span < 200 * day ? "day" : "year"]: "numeric" } as const);
  return new Intl.DateTimeFormat("en-GB", options).format;
}

export function Curve(props: Props) {
  const { of } = props;
  const measure = measures.get(param("curve")) ?? viewers;
  const { title, value, isShare } = measure;
  const [from, to] = [Date.parse(of.from), Date.parse(of.to)];
  const idle = isShare ? null : 0;
  const points = outline(of, value, idle, now() - uncounted);
  const earlier = of.earlier && !isEmpty(of.earlier.total) ? of.earlier : undefined;
  const shift = earlier ? from - Date.parse(earlier.from) : 0;
  const beside = earlier && outline(earlier, value, idle).map(([at, n]): Point => [at + shift, n]);
  const marks = of.problems.map((p): [number, number] => [Date.parse(p.from), Date.parse(p.to)]);

  const text = (p?: Point) => (isShare ? format.percent((p?.[1] ?? Number.NaN) / whole) : format.count(p?.[1]));
  const highest = highestOf(points);
  const steps = `${isShare ? "This is the share of the reported time. " : ""}Each step is ${of.step === 60 ? "1\u00a0min" : format.duration(of.step)}.`;
  const summary = highest[1] ? `Highest: ${text(highest)} from ${format.dateTime(highest[0])}. ${steps}` : steps;
  function read(at: number) {
    const [point, then] = [points, beside].map((all) => all?.findLast(([start]) => start <= at));
    return `${text(point)} from ${format.dateTime(point?.[0])}${then ? `, and ${text(then)} in the earlier period` : ""}`;
  }
  const choice = (
    <>
      <select aria-label="Curve" onInput={(e) => setParams({ curve: e.currentTarget.value, offset: param("offset") })}>
        {[...measures].map(([key, m]) => (
          <option key={key} value={key} selected={m === measure}>
            {m.title}
          </option>
        ))}
      </select>
      <CSV {...props} table="curve" what="the curve" />
    </>
  );
  return (
    <Card title={`${title} over time`} actions={choice}>
      <Chart
        {...{ title, from, to, points, beside, marks, summary, read }}
        tick={ticksFor(to - from)}
        level={isShare ? (n) => `${(100 * n) / whole}\u00a0%` : undefined}
      />
      <ul class="row legend" aria-label="Legend">
        <li>This period</li>
        {earlier && <li class="beside">{between(earlier)}</li>}
        {!earlier && props.query.compare !== "none" && <li class="absent">The earlier period has no figures.</li>}
        {marks.length > 0 && <li class="marks internal">Problems</li>}
      </ul>
    </Card>
  );
}

export function Problems(props: Props) {
  const { problems } = props.of;
  if (!problems.length) return null;
  return (
    <div class="internal">
      <Card title="Problems" actions={<CSV {...props} table="problems" what="the problems" />}>
        <Folded
          label="problems"
          rows={problems}
          id={(p) => `${p.from} ${p.code} ${p.subject} ${p.text}`}
          columns={[
            { title: "Problem", kind: "title", cell: (p) => format.capital(p.text) },
            {
              title: "Concerned",
              cell: (p) => format.capital([p.kind, p.subject].filter(Boolean).join(" ") || "the service"),
            },
            { title: "Time", cell: between },
          ]}
        />
      </Card>
    </div>
  );
}
