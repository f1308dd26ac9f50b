import { useState } from "preact/hooks";
import { Account } from "../subscribers/account";
import { State } from "../subscribers/fields";
import { sentence } from "../subscribers/subscriber";
import {
  ApiError,
  api,
  Badge,
  Card,
  type Column,
  Dialog,
  Empty,
  href,
  listQuery,
  Note,
  type Schema,
  Table,
  usePoll,
} from "../ui";

type Row = Schema<"SharedAccount">;

const columns: Column<Row>[] = [
  { title: "Name", kind: "title", cell: (a) => <a href={href(["subscribers", a.name])}>{a.name}</a> },
  {
    title: "Verdict",
    cell: (a) => (a.likely ? <Badge tone="bad">Likely shared</Badge> : <Badge>Weak evidence</Badge>),
  },
  { title: "Score", kind: "number", cell: (a) => a.score },
  { title: "Evidence", kind: "text", cell: (a) => a.evidence.map((text) => <div key={text}>{text}</div>) },
  { title: "Streams", cell: (a) => a.streams ?? "No limit" },
  { title: "State", cell: (a) => <State of={a} /> },
];

/** Shared lists the accounts that look shared. */
export function Shared() {
  const [actedOn, setActedOn] = useState<string>();
  const query = listQuery();
  const { data, error } = usePoll(
    (signal) => api.GET("/api/v1/shared-accounts", { params: { query }, signal }),
    [query],
    15_000,
  );
  if (error instanceof ApiError && error.reason === "no_subscribers") {
    return <Empty icon="lock" title="Subscribers are off" />;
  }
  const act = ({ name }: Row) => (
    <button type="button" aria-label={`Act on ${name}`} onClick={() => setActedOn(name)}>
      Act…
    </button>
  );
  return (
    <>
      {data?.warnings?.map((text) => (
        <Note key={text}>{sentence(text)}</Note>
      ))}
      <Card>
        <Table
          label="shared accounts"
          columns={[...columns, { title: "Actions", kind: "actions", cell: act }]}
          rows={data?.accounts}
          total={data?.total}
          error={error}
          id={(a) => a.name}
          search={!!query.q || !!data?.total}
          empty={
            <Empty icon="person" title="No account looks shared">
              weir looks for several homes or countries at the same time, refusals for too many streams, and viewing
              around the clock.
            </Empty>
          }
        />
      </Card>
      {actedOn && (
        <Dialog title={`Act on ${actedOn}`} wide onClose={() => setActedOn(undefined)}>
          <p>
            A score is no proof. Read <a href={href(["subscribers", actedOn])}>their playbacks</a> first.
          </p>
          <Account subject={actedOn} />
        </Dialog>
      )}
    </>
  );
}
