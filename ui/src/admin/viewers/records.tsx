// The sessions, and the choice of days.
import { AccountButton } from "../subscribers/account";
import { api, Field, format, href, listQuery, Note, param, setParams, Table, usePoll } from "../ui";
import { idOfSession, sessionColumns } from "./sessions";

/** DayRange sets the params `from` and `to`. */
export function DayRange() {
  return (
    <div class="row">
      <Field label="From" name="from" type="date" initial={param("from")} onInput={(from) => setParams({ from })} />
      <Field label="To" name="to" type="date" initial={param("to")} onInput={(to) => setParams({ to })} />
    </div>
  );
}

export function Sessions({ channel }: { channel?: string }) {
  const { q, offset, limit } = listQuery();
  // The edges search, since the list may have only a part of the sessions.
  const query = { channel, subject: param("subject") || undefined, q: q || undefined };
  const { data, error } = usePoll(
    (signal) => api.GET("/api/v1/sessions", { params: { query }, signal }),
    [query],
    5000,
  );
  return (
    <>
      {data?.silent && <Note tone="warn">The sessions of {data.silent.join(", ")} are missing.</Note>}
      {data && data.all > data.sessions.length && (
        <Note>
          The list has {format.count(data.sessions.length)} of {format.count(data.all)} sessions, the newest of each
          edge. Search to find any other.
        </Note>
      )}
      {query.subject && (
        <p>
          These are the sessions of <bdi>{query.subject}</bdi>.{" "}
          <a href={href(["viewers"], { tab: "sessions", channel })}>Show all sessions</a>
        </p>
      )}
      <Table
        label="sessions"
        rows={data?.sessions.slice(offset, offset + limit)}
        total={data?.sessions.length}
        search
        id={idOfSession}
        error={error}
        columns={[
          {
            title: "Viewer",
            kind: "title",
            cell: (s) => [
              s.subject && s.issuer === "weir:subscribers" ? (
                <a key="name" href={href(["subscribers", s.subject])}>
                  {s.subject}
                </a>
              ) : (
                s.subject || s.address
              ),
              s.subject && <small>{s.address}</small>,
            ],
          },
          ...sessionColumns((s) => s.subject && <AccountButton subject={s.subject} label="Account…" />),
        ]}
      />
    </>
  );
}
