import { useState } from "preact/hooks";
import {
  Action,
  api,
  Badge,
  body,
  Card,
  Empty,
  Field,
  format,
  href,
  listQuery,
  type Schema,
  type Submit,
  Table,
  usePoll,
} from "../ui";
import { PeriodField, report, secondsOf } from "./parts";

const names = { subject: "Viewer", token: "Link", session: "Session", issuer: "Issuer" };

const scopes: Record<keyof typeof names, string> = {
  subject: "All links and tokens of a viewer",
  token: "One link or token",
  session: "The tokens of a session",
  issuer: "All tokens of an issuer",
};

const revoke: Submit = async (value) => {
  const request = { [value("by")]: value(value("by")), for: secondsOf(value, "for") };
  report("The revocation is in force.", await body(api.POST("/api/v1/revocations", { body: request })));
};

/** Revoke is a button that adds a revocation. */
export function Revoke() {
  const [by, setBy] = useState<keyof typeof names>("subject");
  return (
    <Action
      label="Add a revocation"
      icon="add"
      kind="primary"
      title="Add a revocation"
      verb="Revoke"
      danger
      submit={revoke}
    >
      <p>All edges refuse these at once. Links and tokens that are made later still work.</p>
      <Field label="What" name="by" options={scopes} value={by} onInput={(to) => setBy(to as keyof typeof names)} />
      <Field
        key={by}
        label={names[by]}
        name={by}
        hint={by === "token" && "Paste any of its URLs, its token or its ID."}
        required
      />
      <PeriodField label="Keep it for" name="for" days={3650} hint="A link that has not expired by then works again." />
    </Action>
  );
}

export function Revocations() {
  const query = listQuery();
  const { data, error } = usePoll(
    (signal) => api.GET("/api/v1/revocations", { params: { query }, signal }),
    [query],
    10_000,
  );
  return (
    <Card>
      <Table
        label="revocations"
        rows={data?.revocations}
        total={data?.total}
        error={error}
        id={(x) => `${x.by} ${x.value}`}
        search={!!data?.all}
        empty={<Empty icon="check" title="Nothing is revoked" />}
        columns={[
          { title: "Revoked", kind: "title", cell: subjectOf },
          { title: "Kind", cell: (x) => names[x.by] },
          {
            title: "State",
            cell: (x) => <Badge tone={x.before ? "bad" : "dim"}>{x.before ? "in force" : "lifted"}</Badge>,
          },
          { title: "Since", cell: (x) => format.dateTime(x.made) },
          { title: "Until", cell: (x) => (x.before ? format.dateTime(x.until) : "–") },
          { title: "Actions", kind: "actions", cell: (x) => x.before && <Lift revocation={x} /> },
        ]}
      />
    </Card>
  );
}

const subjectOf = (x: Schema<"Revocation">) =>
  x.by === "token" || x.by === "subject" ? <a href={href(["links"], { q: x.value })}>{x.value}</a> : x.value;

function Lift({ revocation: { by, value } }: { revocation: Schema<"Revocation"> }) {
  const request = { [by]: value, lift: true };
  const submit = async () =>
    report("The revocation is lifted.", await body(api.POST("/api/v1/revocations", { body: request })));
  return (
    <Action label="Lift…" title="Lift this revocation" verb="Lift" submit={submit}>
      <p>The links and tokens that it names work again, unless they have expired.</p>
    </Action>
  );
}
