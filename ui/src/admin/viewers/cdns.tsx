// What the CDNs carry in the edges' place.
import { money } from "../reports/numbers";
import { api, Badge, format, has, Loaded, Note, type Poll, paged, type Schema, Table, type Tone, usePoll } from "../ui";
import { DayRange } from "./records";

type CDN = Schema<"CDN">;

export const uses: Record<string, string> = { overflow: "Overflow", always: "Always", off: "Off" };

/** useCDNs has no data on a machine without an edge. */
export const useCDNs = (query: { from?: string; to?: string } = {}) =>
  usePoll((signal) => has("edge") && api.GET("/api/v1/cdns", { params: { query }, signal }), [query], 5000);

const tones: Record<string, Tone> = { ready: "good", failed: "bad", checking: "info" };

export const StateOf = ({ of }: { of?: CDN }) => (of ? <Badge tone={tones[of.state]}>{of.state}</Badge> : <>–</>);

export function CDNs({ of }: { of: Poll<Schema<"CDNs">> }) {
  return (
    <>
      <Loaded of={of}>{(all) => <Now of={all} />}</Loaded>
      <DayRange />
      {of.data && <Days of={of.data} />}
    </>
  );
}

function Now({ of: { cdns, currency, warnings } }: { of: Schema<"CDNs"> }) {
  return (
    <>
      {warnings?.map((text) => (
        <Note key={text} tone="warn">
          {text}
        </Note>
      ))}
      <Table
        label="CDNs"
        rows={cdns}
        id={(c) => c.name}
        columns={[
          { title: "CDN", kind: "title", cell: (c) => [c.name, <small key="host">{format.host(c.url)}</small>] },
          {
            title: "Use",
            cell: (c) => [uses[c.use] ?? c.use, <small key="countries">{c.countries?.join(", ")}</small>],
          },
          {
            title: "State at this edge",
            kind: "text",
            cell: (c) => [<StateOf key="state" of={c} />, <small key="problem">{c.problem}</small>],
          },
          { title: "Viewers", kind: "number", cell: (c) => format.count(c.viewers) },
          { title: "This month", kind: "number", cell: month },
          { title: "Cost", kind: "number", cell: (c) => money(c.month_cost, currency) },
        ]}
      />
    </>
  );
}

function month({ month_bytes: bytes, monthly_limit: limit }: CDN) {
  if (!limit) return `≈\u00a0${format.bytes(bytes)}`;
  const share = bytes / limit;
  const inItsUnit = limit % 1e6 === 0 ? format.traffic : format.bytes; // as it was given: 50TB or 50TiB
  return (
    <>
      ≈&nbsp;{inItsUnit(bytes)}
      <small class={share >= 1 ? "bad" : share >= 0.8 ? "warn" : undefined}>
        {format.percent(share)} of {inItsUnit(limit)}
      </small>
    </>
  );
}

function Days({ of }: { of: Schema<"CDNs"> }) {
  const days = of.days.toSorted((a, b) => b.day.localeCompare(a.day));
  return (
    <>
      <p class="dim">
        The bytes are those of the segments that were handed out, so a CDN's bill may differ. Days and months are in
        UTC.
      </p>
      <Table
        label="days"
        {...paged(days, (d) => `${d.day} ${d.cdn}`)}
        id={(d) => d.day + d.cdn}
        empty="No CDN had viewers on these days."
        columns={[
          { title: "Day", kind: "title", cell: (d) => d.day },
          { title: "CDN", cell: (d) => d.cdn },
          { title: "Peak", kind: "number", cell: (d) => format.count(d.peak) },
          { title: "Hours", kind: "number", cell: (d) => format.count(d.hours) },
          { title: "Data", kind: "number", cell: (d) => format.bytes(d.bytes) },
          { title: "Cost", kind: "number", cell: (d) => money(d.cost, of.currency) },
        ]}
      />
    </>
  );
}
