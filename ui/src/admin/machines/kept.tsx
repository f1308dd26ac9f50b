// The subscribers and packages that only edges had.
import { Action, api, body, Card, Failure, format, ifServed, Table, usePoll } from "../ui";
import { Differences } from "./differences";

export function Kept() {
  const { data, error } = usePoll((signal) => ifServed(api.GET("/api/v1/store/kept", { signal })), [], 10_000);
  if (!data?.total && !error) return null;
  return (
    <Card title="Kept by edges" actions={!!data?.total && <Decide what="all" names={[]} />}>
      <Failure error={error} />
      <p class="dim">
        The store lacks {format.plural(data?.total ?? 0, "change")} that edges had. They stay in force. If the other
        origin of a pair is only away, wait for it.
      </p>
      <Table
        label="kept changes"
        rows={data?.changes ?? []}
        id={(k) => `${k.kind} ${k.name}`}
        columns={[
          { title: "Record", kind: "title", cell: (k) => [k.name, <small key="kind">{k.kind}</small>] },
          {
            title: "Change",
            cell: (k) => (k.change === "changed" ? <Differences of={k.differences} other="in the store" /> : k.change),
          },
          { title: "Actions", kind: "actions", cell: (k) => <Decide what={k.name} names={[k.name]} /> },
        ]}
      />
    </Card>
  );
}

function Decide({ what, names }: { what: string; names: string[] }) {
  async function take() {
    const { count } = await body(api.POST("/api/v1/store/kept/take", { body: { names } }));
    return `The store has taken back ${format.plural(count, "change")}.`;
  }
  async function discard() {
    const { count } = await body(api.POST("/api/v1/store/kept/discard", { body: { names } }));
    return `Discarded ${format.plural(count, "change")}.`;
  }
  const all = names.length ? "" : " all";
  return (
    <>
      <Action label={`Take${all} back…`} title={`Take ${what} back?`} verb="Take back" submit={take}>
        <p>Passwords and links stay. Edges have neither notes nor external IDs.</p>
      </Action>
      <Action label={`Discard${all}…`} title={`Discard ${what}?`} verb="Discard" danger submit={discard}>
        <p>Subscribers whom only edges had can no longer watch, and such renewals are undone.</p>
      </Action>
    </>
  );
}
