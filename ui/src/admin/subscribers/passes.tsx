// A subscriber's passes: the packages that they have until some time.
import {
  Action,
  api,
  Badge,
  body,
  Card,
  EditAction,
  Failure,
  Field,
  format,
  now,
  Table,
  usePoll,
  type Values,
} from "../ui";
import type { Subscription } from "./fields";

type Pass = { name: string; ends: string };

const hasEnded = (pass: Pass) => Date.parse(pass.ends) <= now();

/** passesOf returns them with the latest end first. */
const passesOf = (s: Subscription): Pass[] =>
  Object.entries(s.passes ?? {})
    .map(([name, ends]) => ({ name, ends }))
    .sort((a, b) => Date.parse(b.ends) - Date.parse(a.ends));

/** held returns a subscriber's packages and running passes as text. */
export function held(s: Subscription): string {
  const running = passesOf(s).filter((pass) => !hasEnded(pass));
  return [...s.packages, ...running.map((pass) => `${pass.name} (pass)`)].join(", ");
}

/** minuteOf returns a time in the browser's zone, as a field for a date and a time has it. */
const minuteOf = (time: number) =>
  new Date(time - new Date(time).getTimezoneOffset() * 60_000).toISOString().slice(0, 16);

/** setPass changes one pass, and leaves the others as they are. An empty end removes it. A version lets it get shorter. */
const setPass = ({ name }: Subscription, pass: string, ends: string, version?: string) =>
  body(
    api.PATCH("/api/v1/subscribers/{name}", {
      params: { path: { name } },
      body: { passes: { [pass]: ends }, version },
    }),
  );

/** Passes lists a subscriber's passes, and adds, changes and removes them. */
export function Passes({ of: s }: { of: Subscription }) {
  async function save(name: string, value: Values, version?: string) {
    const ends = new Date(value("ends"));
    if (ends.getTime() <= now()) throw new Error("The end is in the past. Choose a later one.");
    const saved = await setPass(s, name, ends.toISOString(), version);
    return `The pass for ${name} ends on ${format.dateTime(saved.passes?.[name] ?? ends.toISOString())}.`;
  }
  async function remove(name: string, version: string) {
    await setPass(s, name, "", version);
    return `The pass for ${name} is removed.`;
  }
  const actions = ({ name }: Pass) => (
    <>
      <EditAction
        label="Change…"
        title={`Change the pass for ${name}`}
        of={s}
        read={() => body(api.GET("/api/v1/subscribers/{name}", { params: { path: { name: s.name } } }))}
        fields={({ passes }) => ({ ends: passes?.[name] && minuteOf(Date.parse(passes[name])) })}
        effects={({ was, value }) => [
          !!value("ends") &&
            value("ends") < was("ends") &&
            `This shortens the pass, which now ends on ${format.dateTime(was("ends"))}.`,
        ]}
        save={async ({ base, value, touched }) => touched.length > 0 && save(name, value, base.version)}
      >
        <End />
      </EditAction>
      <Action
        label="Remove…"
        title={`Remove the pass for ${name}`}
        verb="Remove pass"
        danger
        version={s.version}
        submit={(value) => remove(name, value("version"))}
      >
        <p>Streams that only this pass allows end within two seconds.</p>
      </Action>
    </>
  );
  const running = s.suspended ? <Badge tone="bad">suspended</Badge> : <Badge tone="good">running</Badge>;
  const add = (
    <Action
      label="Add a pass"
      icon="add"
      title={`Give ${s.name} a pass`}
      verb="Add pass"
      submit={(value) => save(value("package"), value)}
    >
      <PackageChoice />
      <End initial={now() + 24 * 3600_000} />
    </Action>
  );
  return (
    <Card title="Passes" actions={add}>
      <Table
        label="passes"
        rows={passesOf(s)}
        id={(pass) => pass.name}
        empty="They have no pass. A pass gives them a package until some time, such as for one match."
        columns={[
          { title: "Package", kind: "title", cell: (pass) => pass.name },
          { title: "State", cell: (pass) => (hasEnded(pass) ? <Badge>ended</Badge> : running) },
          { title: "Ends", cell: (pass) => format.dateTime(pass.ends) },
          { title: "Actions", kind: "actions", cell: actions },
        ]}
      />
    </Card>
  );
}

function PackageChoice() {
  const { data, error } = usePoll((signal) => api.GET("/api/v1/packages", { signal }), [], 0);
  const names = (data?.packages ?? []).map((p): [string, string] => [p.name, p.name]);
  return (
    <>
      <Failure error={error} />
      <Field label="Package" name="package" required options={[["", data ? "Choose one" : "Loading…"], ...names]} />
    </>
  );
}

function End({ initial }: { initial?: number }) {
  return (
    <Field
      label="Ends"
      name="ends"
      type="datetime-local"
      max="9999-01-01T00:00"
      required
      initial={initial && minuteOf(initial)}
      hint="This is in your time zone. A pass that ends with an event follows its extra time."
    />
  );
}
