import { api, Badge, Card, Empty, format, inLocalTime, listQuery, type Schema, Table, usePoll, View } from "../ui";
import { Missing } from "./parts";

/** Changes lists who changed what. */
export function Changes() {
  const query = listQuery();
  const { data, error } = usePoll(
    (signal) => api.GET("/api/v1/changes", { params: { query }, signal }),
    [query],
    10_000,
  );
  return (
    <View title="Changes" about="This is what operators and scripts have changed, the newest first.">
      <Card>
        <Missing nodes={data?.missing} />
        <Table
          label="changes"
          rows={data?.changes}
          total={data?.total}
          error={error}
          id={(c) => `${c.time} ${c.node}`}
          search={!!query.q || !!data?.total}
          empty={<Empty icon="list" title="Nothing has been changed yet" />}
          columns={[
            {
              title: "Change",
              kind: "title",
              cell: (c) => <Lines first={c.action} second={inLocalTime(c.object ?? "")} />,
            },
            { title: "Time", cell: (c) => <Lines first={format.date(c.time)} second={format.clock(c.time)} /> },
            {
              title: "Operator",
              cell: (c) => <Lines first={c.by} second={c.via ? `${c.address}, via ${c.via}` : c.address} />,
            },
            { title: "Outcome", cell: outcome },
            { title: "Node", kind: "detail", cell: (c) => c.node },
          ]}
        />
      </Card>
    </View>
  );
}

const outcome = (c: Schema<"Change">) =>
  c.status < 400 ? <Badge tone="good">done</Badge> : <Badge tone="bad">{`failed: ${c.reason ?? c.status}`}</Badge>;

function Lines({ first, second }: { first: string; second?: string }) {
  return (
    <>
      <div>{first}</div>
      {second && <small>{second}</small>}
    </>
  );
}
