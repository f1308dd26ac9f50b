// Who watched in a past period, how well it went, and what it cost.
import { useEffect, useState } from "preact/hooks";
import {
  api,
  Badge,
  Card,
  Empty,
  Field,
  format,
  has,
  href,
  Loaded,
  listQuery,
  Note,
  now,
  param,
  setParams,
  usePoll,
  View,
} from "../ui";
import { Curve, Problems } from "./curve";
import { between, CSV, isEmpty, type Query, type Report } from "./parts";
import { choiceOf, noPeriod, type Period, periods, queryOf, timesOf } from "./period";
import { Breakdowns, Library } from "./tables";
import { Cost, Finishing, StartTimes, Totals } from "./totals";
import "./style.css";

const comparisons = { "": "The period before", day: "A day earlier", week: "A week earlier", none: "Nothing" };

export function Reports() {
  const period: Period = Object.fromEntries(Object.keys(noPeriod).map((name) => [name, param(name)]));
  const choice = choiceOf(period);
  const channel = param("channel") || undefined;
  const { offset, limit } = listQuery();
  const query: Query = {
    channel,
    ...queryOf(period, now()),
    zone: Intl.DateTimeFormat().resolvedOptions().timeZone,
    compare: param("compare") || undefined,
    kind: param("kind") || undefined,
    order: param("order") || undefined,
    limit: 100 * Math.ceil((offset + limit) / 100),
  };
  const poll = usePoll(
    (signal) => has("edge") && api.GET("/api/v1/viewers/report", { params: { query }, signal }),
    [query],
    // A long period takes an edge seconds, and a minute more changes little in it.
    choice === "" || choice === "event" ? 60_000 : 0,
  );
  // biome-ignore lint/correctness/useExhaustiveDependencies: the link to a title is far down, and is about to go.
  useEffect(() => {
    if (!document.activeElement?.closest(".choices")) document.querySelector("main")?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [channel]);
  if (!has("edge")) {
    return (
      <View title="Reports">
        <Card>
          <Empty icon="report" title="Edges keep the history of viewers">
            This node is no edge. Open the page of any edge to see the reports.
          </Empty>
        </Card>
      </View>
    );
  }
  const report = poll.data;
  // Another title has no such event or programme, so it gets their times.
  const times = choice === "event" || choice === "programme" ? { ...noPeriod, ...(report && timesOf(report)) } : period;
  const kept = { ...times, compare: param("compare") };
  const actions = report && !isEmpty(report.total) && (
    <>
      <CSV of={report} query={query} table="total" what="the main figures" />
      <button type="button" onClick={() => print()}>
        Print
      </button>
    </>
  );
  return (
    <div class={channel ? "report of-title" : "report"}>
      <View
        title={channel ? (report?.subject ?? channel) : "Reports"}
        badge={report?.generated && <Badge tone="warn">generated</Badge>}
        about={report && `${between(report)} (${report.zone})`}
        back={channel ? { title: "All titles", href: href(["reports"], kept) } : undefined}
        actions={actions}
      >
        <Choices choice={choice} times={times} report={report} />
        <Loaded of={poll}>{(of) => <Parts of={of} query={query} period={kept} />}</Loaded>
      </View>
    </div>
  );
}

function Choices({ choice, times, report }: { choice: string; times: Period; report?: Report }) {
  const special = { event: "The event", programme: "The programme" }[choice];
  function choose(period: string) {
    const shown = period === "custom" && report && timesOf(report);
    setParams({ ...noPeriod, period, ...shown });
  }
  function showTitle(form: HTMLFormElement) {
    const channel = String(new FormData(form).get("channel")).trim();
    if (channel !== param("channel")) setParams({ ...times, channel, kind: "" });
  }
  const time = (label: string, name: string) => (
    <Field
      {...{ label, name }}
      type="datetime-local"
      initial={param(name).replace(/^[\d-]{10}$/, name === "to" ? "$&T23:59" : "$&T00:00")}
      onInput={(value) => value && setParams({ [name]: value })}
    />
  );
  return (
    <div class="choices">
      <Field
        label="Period"
        name="period"
        options={{ ...(special && { [choice]: special }), ...periods }}
        value={choice}
        onInput={choose}
      />
      {choice === "custom" && time("From", "from")}
      {choice === "custom" && time("To", "to")}
      <form
        onChange={(e) => showTitle(e.currentTarget)}
        onSubmit={(e) => {
          e.preventDefault();
          showTitle(e.currentTarget);
        }}
      >
        <TitleField suggestions={report?.titles.map((t) => t.name)} />
      </form>
      <Field
        label="Compare with"
        name="compare"
        options={comparisons}
        value={param("compare")}
        onInput={(compare) => setParams({ compare })}
      />
    </div>
  );
}

/** TitleField keeps what is typed, until the URL names another title. */
function TitleField({ suggestions }: { suggestions?: string[] }) {
  const channel = param("channel");
  const [typed, setTyped] = useState(channel);
  useEffect(() => setTyped(channel), [channel]);
  return (
    <Field
      label="Title"
      name="channel"
      placeholder="All titles"
      suggestions={suggestions}
      value={typed}
      onInput={setTyped}
    />
  );
}

function Parts({ period, ...props }: Parameters<typeof Library>[0]) {
  const { of } = props;
  const hasViewers = !isEmpty(of.total);
  return (
    <>
      {of.generated && (
        <Note tone="warn">These figures are generated as an example. No real viewers are behind them.</Note>
      )}
      {of.warnings?.map((text) => (
        <div key={text} class="internal">
          <Note tone="warn">{format.capital(text)}</Note>
        </div>
      ))}
      {of.notes && <Note tone="dim">{of.notes.join(" ")}</Note>}
      {hasViewers ? (
        <Totals of={of} />
      ) : (
        <Card>
          <Empty icon="report" title="Nobody has watched in this period">
            A minute or two after viewers play something, this shows how many they were, how well it played for them by
            country, network and device, and what it cost.
          </Empty>
        </Card>
      )}
      {hasViewers && <Curve {...props} />}
      <Problems {...props} />
      {hasViewers && (
        <>
          <div class="columns">
            <Breakdowns {...props} />
            <StartTimes {...props} />
            <Finishing of={of} />
            <div class="internal">
              <Cost {...props} />
            </div>
          </div>
          <Library {...props} period={period} />
          <small>
            Stalls, errors and start times come only from players that report them, which IPTV apps do not. Each figure
            names what it rests on, and ≈ marks an estimate. Tables of viewers begin with those who did worst.
          </small>
        </>
      )}
    </>
  );
}
