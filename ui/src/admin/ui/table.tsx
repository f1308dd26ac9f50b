import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { Icon } from "../../design/icons";
import { count } from "./format";
import { Failure } from "./layout";
import { settled } from "./poll";
import { listQuery, pageSize, param, searchText, setParams, setSearch } from "./route";

export type Column<Row> = {
  title: string;
  cell: (row: Row) => ComponentChildren;
  /** A title heads its card on a phone, a text takes a whole line there, and a detail is left out. */
  kind?: "select" | "picture" | "title" | "text" | "number" | "detail" | "actions";
  /** A click on the heading sets the param `sort` to this. */
  sort?: string;
};

type Props<Row> = {
  /** What the rows are, in the plural and in lower case: "channels". */
  label: string;
  columns: (Column<Row> | false | undefined)[];
  /** They are undefined while they load. */
  rows: Row[] | undefined;
  id: (row: Row) => string;
  /** The number of rows on all pages. With it the table has a pager, which sets listQuery's offset. */
  total?: number;
  /** The table has a search field, which sets listQuery's q. */
  search?: boolean;
  /** Filters and buttons beside the search field. */
  tools?: ComponentChildren;
  /** The order while the param `sort` is not set. */
  sort?: string;
  /** What is shown when there are no rows, and no search. */
  empty?: ComponentChildren;
  error?: Error;
};

/** Table goes into a Card. A view has at most one with search or pager, because their state is in the URL. */
export function Table<Row>(props: Props<Row>) {
  const { label, rows, total } = props;
  const columns = props.columns.filter((c) => !!c);
  const searched = props.search && listQuery().q;
  return (
    <>
      {(props.search || props.tools) && (
        <div class="row">
          {props.search && <Search label={label} />}
          {props.tools}
        </div>
      )}
      <Failure error={props.error} />
      {!rows && !props.error && <p class="dim">Loading…</p>}
      {rows?.length === 0 && searched && (
        <p class="dim">
          No {label} match “{searched}”.
        </p>
      )}
      {rows?.length === 0 && !searched && <div class="dim">{props.empty ?? `There are no ${label}.`}</div>}
      {!!rows?.length && (
        <div class="table">
          <table aria-label={label}>
            <thead>
              <tr>
                {columns.map((c) => (
                  <Heading key={c.title} column={c} order={param("sort") || props.sort} />
                ))}
              </tr>
            </thead>
            <tbody>
              {rows.map((row) => (
                <tr key={props.id(row)}>
                  {columns.map((c) => (
                    <td key={c.title} class={c.kind} data-label={isLabelled(c.kind) ? c.title : undefined}>
                      {c.cell(row)}
                    </td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
      {total !== undefined && <Pager total={total} />}
    </>
  );
}

const isLabelled = (kind = "") => !["select", "picture", "title", "actions"].includes(kind);

function Heading<Row>({ column: { title, kind, sort }, order }: { column: Column<Row>; order?: string }) {
  const sorted = !!sort && sort === order;
  const direction = kind === "number" ? "descending" : "ascending";
  return (
    <th scope="col" class={kind} aria-sort={sorted ? direction : undefined}>
      {sort ? (
        <button type="button" onClick={() => setParams({ sort })}>
          {title}
          {sorted && <Icon name="down" />}
        </button>
      ) : (
        <span class={isLabelled(kind) || kind === "title" ? undefined : "offscreen"}>{title}</span>
      )}
    </th>
  );
}

/** Search sets the param `q`. The key / focuses it, and Enter follows the first link of the table beside it. */
export function Search({ label }: { label: string }) {
  return (
    <div class="search">
      <Icon name="search" />
      <input
        type="search"
        aria-label={`Search ${label}`}
        placeholder={`Search ${label}`}
        autocomplete="off"
        spellcheck={false}
        value={searchText()}
        onInput={(e) => setSearch(e.currentTarget.value)}
        onKeyDown={async ({ key, currentTarget: field }) => {
          if (key !== "Enter") return;
          await settled();
          field.closest("section")?.querySelector<HTMLElement>("td.title a")?.click();
        }}
      />
    </div>
  );
}

export function Pager({ total }: { total: number }) {
  const { offset } = listQuery();
  const last = Math.max(0, Math.ceil(total / pageSize) - 1) * pageSize;
  useEffect(() => {
    if (offset >= total && offset > 0) setParams({ offset: last });
  }, [offset, total, last]);
  if (total <= pageSize) return null;
  // A button that is really disabled would lose the focus.
  const turn = (title: string, to: number) => (
    <button type="button" aria-disabled={to === offset} onClick={() => setParams({ offset: to })}>
      {title}
    </button>
  );
  return (
    <div class="row pager">
      <span>
        {count(offset + 1)}–{count(Math.min(total, offset + pageSize))} of {count(total)}
      </span>
      {turn("Previous", Math.max(0, offset - pageSize))}
      {turn("Next", Math.min(last, offset + pageSize))}
    </div>
  );
}

/** paged searches and pages a list that the API returns whole. Spread its result into a Table. */
export function paged<Row>(all: Row[] | undefined, text: (row: Row) => string) {
  const { q, offset, limit } = listQuery();
  const found = all?.filter((row) => text(row).toLowerCase().includes(q.toLowerCase()));
  return { rows: found?.slice(offset, offset + limit), total: found?.length, search: !!q || !!all?.length };
}
