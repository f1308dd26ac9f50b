// The setting cdn.providers: the list of its entries, and the check of one.
import { useState } from "preact/hooks";
import {
  Action,
  ApiError,
  api,
  asError,
  Badge,
  body,
  ChangeButton,
  Dialog,
  format,
  has,
  Loaded,
  Note,
  Owned,
  type Poll,
  type Schema,
  Table,
} from "../ui";
import { StateOf, useCDNs, uses } from "../viewers/cdns";
import { Edit, type Entry, entriesOf, kinds, save } from "./cdn";
import { type Props, Reset } from "./change";

export function CDNs(props: Props) {
  const s = props.of;
  const entries = entriesOf(s);
  const states = useCDNs().data?.cdns;
  const moveUp = (i: number) => save(props, entries.toSpliced(i - 1, 2, ...entries.slice(i - 1, i + 1).reverse()));
  return (
    <>
      <p class="dim">{s.help}</p>
      {s.read_only && <Owned what="this list">{s.where}</Owned>}
      {s.problem && <Note tone="warn">{s.problem}</Note>}
      <Table
        label="CDNs"
        rows={entries}
        id={(e) => e.name}
        columns={[
          { title: "CDN", kind: "title", cell: (e) => [e.name, <small key="host">{format.host(e.host)}</small>] },
          { title: "Kind", cell: (e) => kinds[e.kind] ?? e.kind },
          {
            title: "Use",
            cell: (e) => [uses[e.use || "overflow"], <small key="countries">{e.countries?.join(", ")}</small>],
          },
          states && { title: "State", cell: (e) => <StateOf of={states.find((cdn) => cdn.name === e.name)} /> },
          {
            title: "Actions",
            kind: "actions",
            cell: (e) => [
              states && <Check key="check" name={e.name} />,
              !s.read_only && e !== entries[0] && (
                <ChangeButton key="up" onClick={() => moveUp(entries.indexOf(e))}>
                  Move up
                </ChangeButton>
              ),
              !s.read_only && <Edit key="edit" {...props} entry={e} />,
              !s.read_only && <Remove key="remove" {...props} entry={e} />,
            ],
          },
        ]}
      />
      {entries.length > 0 && !has("edge") && <small>To check a CDN, open the page of an edge.</small>}
      <div class="row">{s.read_only ? s.stored && <Reset of={s} /> : <Edit {...props} />}</div>
    </>
  );
}

function Remove({ entry: { name }, ...props }: Props & { entry: Entry }) {
  const others = entriesOf(props.of).filter((e) => e.name !== name);
  const submit = () => save(props, others).then(() => `${name} is removed.`);
  return (
    <Action label="Remove…" title={`Remove ${name}?`} verb="Remove CDN" danger submit={submit}>
      <p>
        Its viewers go to the next CDN or to the edges, and weir forgets its keys. To keep those, set its use to Off.
      </p>
    </Action>
  );
}

function Check({ name }: { name: string }) {
  const [result, setResult] = useState<Poll<Schema<"CDNCheck">>>();
  async function check() {
    setResult({});
    const done = await body(api.POST("/api/v1/cdn-checks", { body: { cdn: name } })).then(
      (data) => ({ data }),
      (e) => ({ error: asError(e) }),
    );
    setResult((open) => open && done);
  }
  const unknown = result?.error instanceof ApiError && result.error.status === 404;
  return (
    <>
      <ChangeButton onClick={check}>Check</ChangeButton>
      {result && (
        <Dialog title={`Check of ${name}`} wide onClose={() => setResult(undefined)}>
          {result.data || result.error ? (
            <Loaded of={result}>{(done) => <Tests of={done} />}</Loaded>
          ) : (
            <p role="status">This edge is checking the CDN, which takes up to 20 s.</p>
          )}
          {unknown && <p class="dim">A new entry takes a few seconds to reach this edge.</p>}
          <div class="row buttons">
            <ChangeButton onClick={check} disabled={!result.data && !result.error}>
              Check again
            </ChangeButton>
          </div>
        </Dialog>
      )}
    </>
  );
}

function Tests({ of: { passed, url, tests } }: { of: Schema<"CDNCheck"> }) {
  return (
    <>
      <Note tone={passed ? "good" : "bad"}>
        {url} has {passed ? "passed" : "failed"} the check.
      </Note>
      <ul class="lines">
        {tests.map((test) => (
          <li key={test.name}>
            <div class="row">
              <Badge tone={test.passed ? "good" : "bad"}>{test.passed ? "passed" : "failed"}</Badge>
              {format.capital(test.name)}
            </div>
            {test.problem && <small class={test.passed ? "warn" : "bad"}>{test.problem}</small>}
          </li>
        ))}
      </ul>
    </>
  );
}
