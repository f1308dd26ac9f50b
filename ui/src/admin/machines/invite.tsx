// The dialog that makes an invitation, shows its command, and waits for the new machine.
import { useState } from "preact/hooks";
import {
  api,
  body,
  ChangeButton,
  CopyField,
  Dialog,
  Field,
  Form,
  format,
  Note,
  now,
  type Schema,
  type Submit,
} from "../ui";

type Membership = Schema<"Membership">;
type Invitation = Schema<"Invitation">;

const roles = { edge: "Edge: more viewers", origin: "Origin: survive a failure", encoder: "Encoder: more transcoding" };
const hints: Record<string, string> = {
  edge: "It caches channels and videos, and delivers them to viewers.",
  origin: "A second origin mirrors the first. A third needs PostgreSQL.",
  encoder: "It encodes videos, and in a fleet also channels.",
};
const day = 86400;
const periods = { 3600: "1 hour", [day]: "1 day", [30 * day]: "30 days", [365 * day]: "1 year" };

export function Invite({ to }: { to: Membership }) {
  const [open, setOpen] = useState(false);
  return (
    <>
      <ChangeButton icon="add" kind="primary" onClick={() => setOpen(true)}>
        Add a machine
      </ChangeButton>
      {open && <Steps to={to} onClose={() => setOpen(false)} />}
    </>
  );
}

function Steps({ to, onClose }: { to: Membership; onClose: () => void }) {
  const [role, setRole] = useState("edge");
  const [made, setMade] = useState<Invitation>();
  const submit: Submit = async (value) => {
    const request = {
      role,
      expires_in: Number(value("expires_in")),
      reusable: !!value("reusable"),
      address: value("address"),
    };
    setMade(await body(api.POST("/api/v1/invitations", { body: request })));
  };
  if (made) {
    return (
      <Dialog key="made" title={`Add an ${made.role}`} wide onClose={onClose}>
        <Command of={made} to={to} />
        <div class="row buttons">
          <button type="button" class="primary" onClick={onClose}>
            Done
          </button>
        </div>
      </Dialog>
    );
  }
  return (
    <Dialog title="Add a machine" onClose={onClose}>
      <Form verb="Make the invitation" submit={submit} onCancel={onClose}>
        <Field label="Role" name="role" options={roles} value={role} onInput={setRole} hint={hints[role]} />
        <Field label="Valid for" name="expires_in" options={periods} />
        {role === "edge" && (
          <Field label="For any number of edges" name="reusable" type="checkbox" hint="Use this for autoscaling." />
        )}
        {to.machines.length <= 1 && (
          <Field
            label="This machine's address"
            name="address"
            initial={to.address}
            hint="The new machine connects to it."
          />
        )}
      </Form>
    </Dialog>
  );
}

function Command({ of, to }: { of: Invitation; to: Membership }) {
  const times = of.reusable ? "any number of times" : "once";
  return (
    <>
      <p>Install weir on the new machine, and run this there as root.</p>
      <CopyField
        label="Command"
        value={of.command ?? ""}
        rows={4}
        hint={`It works ${times}, until ${format.dateTime(of.expires)}. Keep it secret. weir cannot show it again.`}
      />
      {of.ports && (
        <p>
          The new machine has to reach {to.address} at {of.ports.join(", ")}.
        </p>
      )}
      <div role="status">{!of.reusable && <Progress of={of} to={to} />}</div>
    </>
  );
}

function Progress({ of, to }: { of: Invitation; to: Membership }) {
  const name = to.invitations.find((i) => i.id === of.id)?.used_by;
  if (to.machines.some((m) => m.name === name && m.state === "joined"))
    return <Note tone="good">{name} has joined.</Note>;
  if (Date.parse(of.expires) < now()) return <Note tone="warn">The invitation has expired.</Note>;
  return (
    <Note tone="dim" icon="clock">
      {name ? `${name} is joining…` : "Waiting for the machine. You can close this."}
    </Note>
  );
}
