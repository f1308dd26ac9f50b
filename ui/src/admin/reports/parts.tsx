// What the parts of a report share.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { operations } from "../../openapi";
import { api, asError, body, type Column, download, format, Icon, type Schema, Table, toast } from "../ui";
import { countOf } from "../viewers/quality";
import { timesOf } from "./period";

export type Report = Schema<"Report">;
export type Figures = Schema<"ReportFigures">;
export type Query = NonNullable<operations["getReport"]["parameters"]["query"]>;

/** Props has a report, and the query that asks for it. */
export type Props = { of: Report; query: Query };

export const isEmpty = (f: Figures) => !(f.peak || f.hours || f.starts || f.refusals || f.edge_bytes || f.cdn_bytes);

export const viewersOf = (f: Figures, n = f.viewers) => (n === null ? "–" : countOf({ viewers: n, exact: !f.margin }));

/** some names a number of viewers in a sentence. */
export const some = (f: Figures, n: number) => `${viewersOf(f, n)} ${n === 1 ? "viewer" : "viewers"}`;

export const hoursOf = (hours: number) => format.count(hours < 100 ? hours : Math.round(hours));

export function between({ from, to }: { from: string; to: string }) {
  const sameDay = format.date(from) === format.date(to);
  return `${format.dateTime(from)} to ${sameDay ? format.time(to) : format.dateTime(to)}`;
}

/** resting is a cell with a figure above what it rests on. */
export const resting = (figure: string, basis: ComponentChildren, tone?: string) => (
  <>
    <span class={tone}>{figure}</span>
    <small>{basis}</small>
  </>
);

export const stalledColumn: Column<Figures & { trouble?: string }> = {
  title: "Time stalled",
  kind: "number",
  cell: (f) =>
    resting(
      format.percent(f.stalled_share),
      !!f.reporting && some(f, f.reporting),
      f.trouble === "stalls" ? "bad" : undefined,
    ),
};

/** CSV is a button that saves one of the API's tables. */
export function CSV({ of, query, table, what }: Props & { table: string; what: string }) {
  const [busy, setBusy] = useState(false);
  async function save() {
    if (busy) return;
    setBusy(true);
    try {
      const params = { query: { ...query, limit: undefined, format: "csv", table } };
      const text = await body(api.GET("/api/v1/viewers/report", { params, parseAs: "text" }));
      const name = ["report", query.channel, timesOf(of).from.slice(0, 10), table].join("-");
      // Reading the response has dropped any byte order mark, without which Excel misreads titles.
      download(`${name.replace(/[^\w.]+/g, "-")}.csv`, ["\ufeff", text], "text/csv");
    } catch (e) {
      toast(asError(e).message, "bad");
    }
    setBusy(false);
  }
  return (
    <button type="button" class="quiet" aria-label={`CSV of ${what}`} aria-disabled={busy} onClick={save}>
      <Icon name="download" />
      CSV
    </button>
  );
}

/** So many rows has a table of the class `folded`. */
const firstRows = 8;

/** Folded is a Table that shows its first rows until the operator asks for all. Paper gets all. */
export function Folded<Row>(props: Parameters<typeof Table<Row>>[0] & { rows: Row[] }) {
  const [open, setOpen] = useState(false);
  const long = props.rows.length > firstRows;
  return (
    <div class={long && !open ? "folded" : undefined}>
      <Table {...props} />
      {long && (
        <button type="button" class="quiet" aria-expanded={open} onClick={() => setOpen(!open)}>
          <Icon name={open ? "up" : "down"} />
          {open ? `Show the first ${firstRows}` : `Show all ${format.count(props.rows.length)}`}
          <span class="offscreen"> {props.label}</span>
        </button>
      )}
    </div>
  );
}
