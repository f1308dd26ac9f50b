// An account's running sessions, what ends or blocks a session, and the list of blocks.
import type { ComponentChildren } from "preact";
import {
  Action,
  api,
  Badge,
  body,
  type Column,
  Empty,
  Field,
  format,
  listQuery,
  Note,
  type Schema,
  type Submit,
  Table,
  toast,
  usePoll,
} from "../ui";
import { channelColumn } from "./now";

type Session = Schema<"Session">;

const periods: [string, string][] = [
  ["60", "1 minute"],
  ["600", "10 minutes"],
  ["3600", "1 hour"],
  ["86400", "1 day"],
  ["604800", "7 days"],
  ["2592000", "30 days"],
];

/** report says that a change is in force, or shows an error that names the edges on which it may not be. */
export function report(done: string, x: Partial<Schema<"BlockResult">>) {
  const faults = [
    x.unconfirmed && `These edges have not confirmed it: ${x.unconfirmed.join(", ")}.`,
    x.unsaved && `It is not saved, so a restart forgets it: ${x.unsaved}.`,
    x.warning && `${format.capital(x.warning)}.`,
  ].filter(Boolean);
  if (!x.done) toast(["The change holds, but may not be in force on all edges yet.", ...faults].join(" "), "bad");
  else toast([done, ...faults].join(" "), faults.length ? "warn" : "good");
}

function End(props: { label: string; title: string; whom: Schema<"EndRequest">; children: ComponentChildren }) {
  const submit: Submit = async (value) => {
    const x = await body(api.POST("/api/v1/sessions/end", { body: { ...props.whom, for: Number(value("for")) } }));
    report(`Ended on all edges, until ${format.dateTime(x.until)}.`, x);
  };
  return (
    <Action label={props.label} title={props.title} verb="End playback" danger submit={submit}>
      <p>{props.children}</p>
      <Field
        label="Refuse playback for"
        name="for"
        options={periods}
        initial="600"
        hint="Players reconnect at once. After this time the same link works again."
      />
    </Action>
  );
}

/** Block is a button that blocks an address or its network. Without one it asks for it. */
function Block({ address }: { address?: string }) {
  const submit: Submit = async (value) => {
    const request = { address: value("address"), for: Number(value("for")), force: !!value("force") };
    const x = await body(api.POST("/api/v1/blocks", { body: request }));
    report(`${x.value} is blocked on all edges, until ${format.dateTime(x.until)}.`, x);
  };
  const network = `${address}/${address?.includes(":") ? 48 : 24}`;
  const choices = address && { [address]: `The address ${address}`, [network]: `Its network, ${network}` };
  return (
    <Action
      label={address ? "Block…" : "Block an address…"}
      title="Block an address"
      verb="Block"
      danger
      submit={submit}
    >
      <p>Edges end its streams, and refuse it all titles, lists and logins. That hits all viewers who share it.</p>
      {choices ? (
        <Field label="What" name="address" options={choices} initial={address} />
      ) : (
        <Field label="Address or prefix" name="address" hint="Such as 192.0.2.7 or 2001:db8::/48." required />
      )}
      <Field label="Block it for" name="for" options={periods} initial="86400" />
      <Field
        label="Force it, even if it is very wide or overlaps a proxy’s or an exempt network"
        name="force"
        type="checkbox"
      />
    </Action>
  );
}

/** sessionColumns are those of a list of sessions, behind the viewer. */
export function sessionColumns(more?: (s: Session) => ComponentChildren): Column<Session>[] {
  return [
    { title: "Channel", cell: (s) => channelColumn.cell({ channel: s.channel.replace(/^\/live\//, "") }) },
    { title: "Player", kind: "text", cell: (s) => s.player },
    { title: "Edge", cell: (s) => s.edge },
    { title: "Started", kind: "number", cell: (s) => format.ago(s.began) },
    {
      title: "Last request",
      kind: "number",
      cell: (s) => (s.ended ? <Badge tone="bad">Ended</Badge> : format.ago(s.seen)),
    },
    {
      title: "Actions",
      kind: "actions",
      cell: (s) => (
        <div class="row">
          {s.device && (
            <End label="End…" title="End this session" whom={{ device: s.device }}>
              This device stops within two seconds, on all channels. Others go on, unless they have the same account,
              address and player.
            </End>
          )}
          <Block address={s.address} />
          {more?.(s)}
        </div>
      ),
    },
  ];
}

export const idOfSession = (s: Session) => [s.edge, s.subject, s.session, s.channel, s.address, s.began].join(" ");

/** AccountSessions has the running sessions of a subscriber or of a token's subject. Its children are further buttons. */
export function AccountSessions({ subject, children }: { subject: string; children?: ComponentChildren }) {
  const { data, error } = usePoll(
    (signal) => api.GET("/api/v1/sessions", { params: { query: { subject } }, signal }),
    [subject],
    5000,
  );
  const blocks = usePoll(
    (signal) => api.GET("/api/v1/blocks", { params: { query: { q: `account ${subject}` } }, signal }),
    [subject],
    5000,
  );
  const block = blocks.data?.blocks.find((b) => b.kind === "account" && b.value === subject);
  return (
    <>
      {data?.silent && <Note tone="warn">The sessions of {data.silent.join(", ")} are missing.</Note>}
      {block && (
        <Note tone="warn">Their sessions were ended. They cannot play until {format.dateTime(block.until)}.</Note>
      )}
      <Table
        label="sessions"
        rows={data?.sessions}
        id={idOfSession}
        error={error ?? blocks.error}
        empty="No session is running."
        columns={[{ title: "Address", kind: "title", cell: (s) => s.address }, ...sessionColumns()]}
      />
      <div class="row">
        <End label="End all sessions…" title={`End all sessions of ${subject}`} whom={{ subject }}>
          All their devices stop within two seconds. They can still log in and browse.
        </End>
        {block && <Lift block={block} />}
        {children}
      </div>
    </>
  );
}

function Lift({ block: { kind, value } }: { block: Schema<"Block"> }) {
  async function submit() {
    const whom = kind === "device" ? { device: value } : { subject: value };
    const request =
      kind === "address"
        ? api.POST("/api/v1/blocks", { body: { address: value, lift: true } })
        : api.POST("/api/v1/sessions/end", { body: { ...whom, lift: true } });
    report("The block is lifted.", await body(request));
  }
  return (
    <Action label="Lift…" title="Lift this block" verb="Lift" submit={submit}>
      <p>
        The {kind} <bdi>{value}</bdi> can play again at once.
      </p>
    </Action>
  );
}

/** Blocks lists the blocked addresses, devices and accounts. */
export function Blocks() {
  const query = listQuery();
  const { data, error } = usePoll((signal) => api.GET("/api/v1/blocks", { params: { query }, signal }), [query], 5000);
  return (
    <Table
      label="blocks"
      rows={data?.blocks}
      total={data?.total}
      error={error}
      id={(b) => `${b.kind} ${b.value}`}
      search
      tools={<Block />}
      empty={<Empty icon="check" title="Nothing is blocked" />}
      columns={[
        { title: "Blocked", kind: "title", cell: (b) => [b.value, b.subject && <small>{b.subject}</small>] },
        { title: "Kind", cell: (b) => format.capital(b.kind) },
        { title: "Since", cell: (b) => format.dateTime(b.made) },
        { title: "Until", cell: (b) => format.dateTime(b.until) },
        { title: "Actions", kind: "actions", cell: (b) => <Lift block={b} /> },
      ]}
    />
  );
}
