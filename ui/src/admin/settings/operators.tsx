// The operators who log in with a name and a password.
import { signal } from "@preact/signals";
import { logIn } from "../login";
import {
  Action,
  api,
  body,
  Card,
  type Edit,
  EditAction,
  Empty,
  Field,
  fieldError,
  format,
  Note,
  node,
  type Schema,
  type Submit,
  Table,
  usePoll,
  type Values,
} from "../ui";

type Operator = Schema<"Operator">;

const rights = { "": "Can change everything", read: "Can only read" };
const rightsOf = (o?: Operator) => (o?.read_only ? "read" : "");
const isSelf = (o: Operator) => o.name === node.value.caller.name;

/** issued says what still works of the operator whose password or rights were ended last. */
const issued = signal("");

export function Operators() {
  const { data, error } = usePoll((signal) => api.GET("/api/v1/operators", { signal }), [], 5000);
  return (
    <Card>
      {issued.value && <Note tone="warn">{issued.value}</Note>}
      <Table
        label="operators"
        rows={data?.operators}
        id={(o) => o.name}
        error={error}
        empty={
          <Empty icon="person" title="Nobody has a password yet">
            Add yourself and your colleagues. You then log in without a link, and Changes shows who did what.
          </Empty>
        }
        columns={[
          { title: "Operator", kind: "title", cell: (o) => (isSelf(o) ? `${o.name} (you)` : o.name) },
          { title: "Rights", cell: (o) => rights[rightsOf(o)] },
          { title: "Password set", cell: (o) => format.dateTime(o.password_set) },
          {
            title: "Actions",
            kind: "actions",
            cell: (o) => [<Change key="edit" of={o} />, <Remove key="remove" of={o} />],
          },
        ]}
      />
    </Card>
  );
}

function Fields({ of }: { of?: Operator }) {
  const secret = { type: "password", autocomplete: "new-password", required: !of } as const;
  const hint = of ? "Leave it empty to keep the old one. A new one ends their logins." : "Use at least 12 characters.";
  return (
    <>
      <Field {...secret} label={of ? "New password" : "Password"} name="password" hint={hint} />
      <Field {...secret} label="Repeat the password" name="repeated" />
      <Field label="Rights" name="rights" options={rights} />
    </>
  );
}

function passwordOf(value: Values) {
  if (value("password") !== value("repeated")) throw fieldError("repeated", "The two passwords differ.");
  return value("password");
}

export function AddOperator() {
  const submit: Submit = async (value) => {
    const wanted = { name: value("name"), password: passwordOf(value), read_only: !!value("rights") };
    const { name } = await body(api.POST("/api/v1/operators", { body: wanted }));
    return `${name} can log in now.`;
  };
  return (
    <Action
      label="Add an operator"
      icon="add"
      kind="primary"
      title="Add an operator"
      verb="Add operator"
      submit={submit}
    >
      <Field label="Name" name="name" autocomplete="username" required />
      <Fields />
    </Action>
  );
}

function Change({ of }: { of: Operator }) {
  const { name } = of;
  async function read() {
    const now = (await body(api.GET("/api/v1/operators"))).operators.find((o) => o.name === name);
    if (!now) throw new Error(`${name} was removed meanwhile.`);
    return now;
  }
  const effects = ({ flag }: Edit<Operator>) => [
    flag("rights") === false && `${name} can then change everything.`,
    flag("rights") && isSelf(of) && "You can then change nothing, and only another operator can undo that.",
  ];
  const save = async ({ base, value, flag }: Edit<Operator>) => {
    const password = passwordOf(value) || undefined;
    const own = isSelf(of);
    const change = { password, read_only: flag("rights"), version: base.version };
    const saved = await body(api.PATCH("/api/v1/operators/{name}", { params: { path: { name } }, body: change }));
    issued.value = saved.issued?.text ?? "";
    if (password && own) await logIn({ name, password }); // the change has ended this login too
    return `${name} is saved.`;
  };
  return (
    <EditAction
      label="Edit…"
      title={`Edit ${name}`}
      of={of}
      read={read}
      fields={(o) => ({ password: "", rights: rightsOf(o) })}
      effects={effects}
      save={save}
    >
      <Fields of={of} />
    </EditAction>
  );
}

function Remove({ of }: { of: Operator }) {
  const { name } = of;
  async function submit() {
    const removed = await body(api.DELETE("/api/v1/operators/{name}", { params: { path: { name } } }));
    issued.value = removed.issued?.text ?? "";
    return `${name} is removed.`;
  }
  return (
    <Action label="Remove…" title={`Remove ${name}?`} verb="Remove operator" danger submit={submit}>
      <p>{isSelf(of) ? "You" : "They"} are logged out on all machines, and the password stops working.</p>
      <p>Open invitations end too. Links, stream keys, operators and machines stay, and are listed afterwards.</p>
    </Action>
  );
}
