// The machines that have joined the service, and the invitations that are still open.

import { Action, api, Badge, Card, format, ifServed, type Schema, type Submit, Table, usePoll } from "../ui";
import { useForce } from "./force";

type Membership = Schema<"Membership">;

export const useMembership = () => usePoll((signal) => ifServed(api.GET("/api/v1/membership", { signal })));

export function Members({ of }: { of: Membership }) {
  const rows = of.machines.filter((m) => m.state !== "left");
  if (rows.length <= 1) return null;
  return (
    <Card title="Members">
      {!of.may_invite && <p class="dim">The page of an origin lists all members, and adds and removes them.</p>}
      <Table
        label="members"
        rows={rows}
        id={(m) => m.name}
        columns={[
          { title: "Machine", kind: "title", cell: (m) => (m.name === of.self ? `${m.name} (this machine)` : m.name) },
          { title: "Role", cell: (m) => m.role },
          { title: "Address", cell: (m) => m.address },
          { title: "Joined", cell: (m) => <Standing of={m} /> },
          {
            title: "Actions",
            kind: "actions",
            cell: (m) =>
              (of.may_invite || m.name === of.self) && <Remove name={m.name} role={m.role} own={m.name === of.self} />,
          },
        ]}
      />
    </Card>
  );
}

function Standing({ of: m }: { of: Schema<"JoinedMachine"> }) {
  if (m.state !== "joined") return <Badge tone="warn">{m.state}</Badge>;
  if (!m.missing) return <>{format.dateTime(m.joined)}</>;
  return (
    <>
      <Badge tone="bad">missing</Badge> <small>since {format.dateTime(m.missing)}</small>
    </>
  );
}

function Remove({ name, role, own }: { name: string; role: string; own: boolean }) {
  const force = useForce("cannot_leave", "Remove it anyway");
  const submit: Submit = async (value) => {
    const params = { path: { name }, query: { force: !!value("force") } };
    await api.DELETE("/api/v1/membership/{name}", { params }).catch(force.offer);
    return `${name} is removed.`;
  };
  return (
    <Action label="Remove…" title={`Remove ${name}?`} verb="Remove machine" danger submit={submit}>
      <p>
        It hands its work to the other machines, stops, and deletes all of the service but its media. To come back, it
        needs a new invitation. {own && <b>This page stops with it.</b>}
      </p>
      {role !== "encoder" && (
        <p>Its viewers may play on for a minute, and are then cut off. To give them longer, drain its edge first.</p>
      )}
      {role === "origin" && <p>Its catch-up is lost, unless the other origin of its pair or a bucket has it too.</p>}
      {force.field}
    </Action>
  );
}

export function Invitations({ of }: { of: Membership }) {
  const rows = of.invitations.filter((i) => !i.used_by);
  if (!rows.length) return null;
  return (
    <Card title="Open invitations">
      <Table
        label="invitations"
        rows={rows}
        id={(i) => i.id}
        columns={[
          { title: "For", kind: "title", cell: (i) => (i.reusable ? `Any number of ${i.role}s` : `One ${i.role}`) },
          { title: "ID", kind: "detail", cell: (i) => <code>{i.id}</code> },
          { title: "Made", cell: (i) => format.dateTime(i.made) },
          { title: "Expires", cell: (i) => (i.stranded ? "Its origins are gone" : format.dateTime(i.expires)) },
          { title: "Actions", kind: "actions", cell: (i) => <Withdraw id={i.id} /> },
        ]}
      />
    </Card>
  );
}

function Withdraw({ id }: { id: string }) {
  const submit = () =>
    api.DELETE("/api/v1/invitations/{id}", { params: { path: { id } } }).then(() => "The invitation is withdrawn.");
  return (
    <Action label="Withdraw…" title="Withdraw the invitation?" verb="Withdraw invitation" danger submit={submit}>
      <p>Its command stops working. Machines that have used it stay.</p>
    </Action>
  );
}
