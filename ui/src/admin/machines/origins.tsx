// The origins: those of an edge, the fleet, and the store of records.
import {
  Action,
  api,
  Badge,
  body,
  Card,
  Failure,
  format,
  ifServed,
  Note,
  node,
  type Schema,
  Table,
  usePoll,
} from "../ui";
import { Differences } from "./differences";
import { Load } from "./edges";
import { useForce } from "./force";
import { MoveChannel, Rebalance } from "./moves";
import { peerDetail, peerTone, warningsOf } from "./status";

export function Peer({ of }: { of: Schema<"PeerStatus"> }) {
  return (
    <>
      <Badge tone={peerTone(of)}>{of.state}</Badge> <small>{peerDetail(of)}</small>
    </>
  );
}

export function Disk({ of }: { of: Schema<"StoreStatus"> }) {
  return (
    <>
      {of.state !== "ok" && <Badge tone="bad">{of.state}</Badge>} {format.bytes(of.bytes)} used,{" "}
      {format.bytes(of.free_bytes)} free
    </>
  );
}

export function State({ of }: { of: Schema<"Status"> }) {
  return <Badge tone={warningsOf(of).length ? "warn" : "good"}>{of.state}</Badge>;
}

export function Origins({ of }: { of: Schema<"OriginReport">[] }) {
  const faults = (o: Schema<"OriginReport">) => (o.error ? [o.error] : warningsOf(o.status));
  return (
    <Card title="Origins">
      <Table
        label="origins"
        rows={of}
        id={(o) => o.origin}
        columns={[
          {
            title: "Origin",
            kind: "title",
            cell: (o) => [
              format.host(o.origin),
              faults(o).map((text) => (
                <small key={text} class="warn">
                  {text}
                </small>
              )),
            ],
          },
          {
            title: "State",
            cell: (o) => (o.error ? <Badge tone="bad">unreachable</Badge> : o.status && <State of={o.status} />),
          },
          // Each origin of a fleet lists the channels of all.
          !node.value.fleet && {
            title: "Channels",
            kind: "number",
            cell: (o) => (o.error ? "–" : format.count(o.channels.length)),
          },
          of.some((o) => o.status?.peer) && {
            title: "Peer",
            cell: (o) => o.status?.peer && <Peer of={o.status.peer} />,
          },
          of.some((o) => o.status?.store) && {
            title: "Disk",
            cell: (o) => o.status?.store && <Disk of={o.status.store} />,
          },
        ]}
      />
    </Card>
  );
}

export function Fleet({ of }: { of: Schema<"Fleet"> }) {
  const tones: Record<string, "good" | "warn"> = { alive: "good", draining: "warn" };
  const about = (n: Schema<"FleetNode">) => [
    n.origin ? "origin" : "encoder",
    n.pair && `pair ${n.pair}`,
    ...(n.labels ?? []),
  ];
  return (
    <Card title="Fleet" actions={[<MoveChannel key="move" />, <Rebalance key="rebalance" />]}>
      {of.moves && <Note icon="clock">The fleet has yet to move {format.plural(of.moves.length, "channel")}.</Note>}
      {of.problems?.map((text) => (
        <Note key={text} tone="warn">
          {text}
        </Note>
      ))}
      <Table
        label="nodes"
        rows={of.nodes}
        id={(n) => n.name}
        columns={[
          {
            title: "Node",
            kind: "title",
            cell: (n) => (
              <>
                {n.name}
                <small>{about(n).filter(Boolean).join(", ")}</small>
                <small class="warn">{n.trouble}</small>
              </>
            ),
          },
          { title: "State", cell: (n) => <Badge tone={tones[n.state] ?? "bad"}>{n.state}</Badge> },
          { title: "Channels", kind: "number", cell: (n) => format.count(n.channels) },
          { title: "Encoding load", cell: (n) => <Load share={n.capacity ? n.load / n.capacity : undefined} /> },
          { title: "Address", kind: "detail", cell: (n) => [n.address, n.version && <small>weir {n.version}</small>] },
          { title: "Actions", kind: "actions", cell: (n) => <NodeAction key={n.state} of={n} /> },
        ]}
      />
    </Card>
  );
}

function NodeAction({ of: { name, state } }: { of: Schema<"FleetNode"> }) {
  const params = { path: { node: name } };
  const force = useForce("cannot_move", "Drain it anyway");
  const [label, done, effect, send] =
    state === "dead"
      ? [
          "Forget",
          "forgotten",
          "The fleet stops expecting it. It joins again when it starts.",
          () => api.DELETE("/api/v1/fleet/nodes/{node}", { params }),
        ]
      : state === "draining"
        ? [
            "Undrain",
            "undrained",
            "It takes channels again.",
            () => api.POST("/api/v1/fleet/nodes/{node}/undrain", { params }),
          ]
        : [
            "Drain",
            "draining",
            "Its channels move to other nodes, and it takes no new ones.",
            (force?: true) => api.POST("/api/v1/fleet/nodes/{node}/drain", { params: { ...params, query: { force } } }),
          ];
  return (
    <Action
      label={`${label}…`}
      title={`${label} ${name}?`}
      verb={`${label} node`}
      danger={state !== "draining"}
      submit={(value) => send(!!value("force") || undefined).then(() => `${name} is ${done}.`, force.offer)}
    >
      <p>{effect}</p>
      {force.field}
    </Action>
  );
}

/** Store appears only while a problem asks for an adoption, or while changes have lost a conflict. */
export function Store({ foreign }: { foreign: boolean }) {
  const { data, error } = usePoll((signal) => ifServed(api.GET("/api/v1/store/conflicts", { signal })), [], 10_000);
  const loggedOut = node.value.login && !node.value.caller.name; // a warning tells them of conflicts
  if (!foreign && !data?.conflicts.length && (!error || loggedOut)) return null;
  async function adopt() {
    const { adopted, conflicts } = await body(api.POST("/api/v1/store/adopt"));
    return adopted
      ? `The store is adopted, with ${format.plural(conflicts.length, "conflict")}.`
      : "There was nothing to adopt.";
  }
  const adoption = foreign && (
    <Action label="Adopt…" title="Adopt the store?" verb="Adopt store" danger submit={adopt}>
      <p>
        Check first that <code>store.dir</code> and <code>store.s3</code> are right. This origin then adds the records
        that only it has. Where it differs from its peer or bucket, it yields, and keeps its own record as a conflict.
      </p>
    </Action>
  );
  return (
    <Card title="Store" actions={adoption}>
      <Failure error={error} />
      {!!data?.conflicts.length && <p class="dim">Each of these changes lost to another one, which is in force.</p>}
      <Table
        label="conflicts"
        rows={data?.conflicts ?? []}
        id={(c) => c.id}
        empty={!error && "No change has lost a conflict."}
        columns={[
          { title: "Record", kind: "title", cell: (c) => [c.name, <small key="kind">{c.title ?? c.kind}</small>] },
          { title: "Change", cell: (c) => (c.removal ? "removed" : <Differences of={c.differences} other="lost" />) },
          { title: "Made", cell: (c) => format.dateTime(c.made) },
          { title: "Actions", kind: "actions", cell: (c) => <Settle of={c} /> },
        ]}
      />
    </Card>
  );
}

function Settle({ of: { id, name } }: { of: Schema<"Conflict"> }) {
  const params = { path: { id } };
  const restore = () =>
    api.POST("/api/v1/store/conflicts/{id}/restore", { params }).then(() => `The change to ${name} is restored.`);
  const discard = () =>
    api.DELETE("/api/v1/store/conflicts/{id}", { params }).then(() => `The change to ${name} is discarded.`);
  return (
    <>
      <Action label="Restore…" title={`Restore the change to ${name}?`} verb="Restore change" submit={restore}>
        <p>It replaces the values that are in force.</p>
      </Action>
      <Action label="Discard…" title={`Discard the change to ${name}?`} verb="Discard change" danger submit={discard}>
        <p>The record that is in force stays, and this change is deleted.</p>
      </Action>
    </>
  );
}
