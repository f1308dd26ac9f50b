// The import of an M3U list, with a preview.
import { useRef, useState } from "preact/hooks";
import { offersDoubts } from "../remedies";
import { Doubts } from "../sources/doubts";
import { HeadersField, headersOf } from "../sources/headers";
import { countOf, Dropped, ForceField, ListFields, listOf, refreshed } from "../sources/parts";
import { TrustFields, trustOf } from "../sources/trust";
import {
  api,
  asError,
  Badge,
  body,
  Card,
  ChangeButton,
  Field,
  Form,
  format,
  go,
  Note,
  paged,
  readOnly,
  type Schema,
  type Submit,
  Table,
  toast,
  usePoll,
  View,
} from "../ui";
import { back } from "./parts";

type Request = Schema<"ImportRequest">;

const send = (request: Request) => body(api.POST("/api/v1/import", { body: request }));

const modes = {
  "": "New ones on demand, the others as before",
  true: "All on demand",
  false: "All the time",
};

export function ImportList() {
  const known = usePoll((signal) => api.GET("/api/v1/sources", { signal }), [], 10000);
  const firsts = known.data?.sources.filter((s) => !s.backup_of) ?? [];
  const roles = firsts.map((s): [string, string] => [s.name, `Backups for the channels of ${s.name}`]);
  const [preview, setPreview] = useState<{ request: Request; result: Schema<"Import">; outdated?: boolean }>();
  const wanted = useRef<Request>(undefined);
  async function look(request: Request) {
    wanted.current = request;
    setPreview((old) => old && { ...old, outdated: true });
    const result = await send({ ...request, dry_run: true });
    if (wanted.current === request) setPreview({ request, result });
  }
  function forget() {
    wanted.current = undefined;
    setPreview(undefined);
  }
  const submit: Submit = async (value, data) => {
    await look({
      ...(await listOf(value, data)),
      source: value("source"),
      backup_of: value("backup_of"),
      prefix: value("prefix"),
      on_demand: value("mode") ? value("mode") === "true" : undefined,
      epg: value("no_epg") ? false : undefined,
      force: !!value("force"),
      headers: headersOf(value("headers")),
      ...trustOf(value),
    });
  };
  return (
    <View title="Import a list" about="Each live stream of a partner's list becomes a channel." back={back}>
      <Card>
        <div onInput={forget}>
          <Form verb="Preview" submit={submit} disabled={readOnly.value}>
            <ListFields />
            <div class="columns">
              <Field
                label="Read the channels"
                name="mode"
                options={modes}
                hint="On demand, weir reads one only while it has viewers, and keeps no DVR."
              />
              <Field label="Prefix" name="prefix" hint="It goes in front of the names, to keep two providers apart." />
            </div>
            <div class="columns">
              <Field
                label="Name of the source"
                name="source"
                hint="Without one, weir recognises a list that it has had before."
              />
              {roles.length > 0 && (
                <Field label="Its streams are" name="backup_of" options={[["", "Channels of their own"], ...roles]} />
              )}
            </div>
            <Field label="Leave out the EPG that the list names" name="no_epg" type="checkbox" />
            <HeadersField />
            <TrustFields />
            {roles.length > 0 && <ForceField />}
          </Form>
        </div>
      </Card>
      {preview && (
        <Result
          {...preview}
          choose={(groups) => look({ ...preview.request, groups }).catch((e) => toast(asError(e).message, "bad"))}
        />
      )}
    </View>
  );
}

const results = { added: "add", updated: "update", unchanged: "unchanged", skipped: "skip", gone: "gone" };

function Result(props: {
  request: Request;
  result: Schema<"Import">;
  outdated?: boolean;
  choose: (groups: string[]) => void;
}) {
  const { request, result } = props;
  const count = (kind: string) => countOf(result, kind);
  const { source } = result;
  const changes = count("added") + count("updated");
  const groups = result.groups?.filter((g) => g.channels) ?? [];
  const rows = result.entries.map((e, index) => ({ ...e, index }));
  async function run(choice?: Schema<"RefreshRequest">) {
    const { entries, warnings } = await send({ ...request, ...choice });
    for (const text of warnings ?? []) toast(text, "warn");
    go(["channels"]);
    return `Imported ${format.plural(entries.filter((e) => /added|updated/.test(e.result)).length, "channel")}.`;
  }
  if (offersDoubts(source) && result.entries.some((e) => e.doubt)) return <Doubts preview={result} take={run} />;
  const button = (
    <ChangeButton kind="primary" disabled={!source || props.outdated} onClick={() => run()}>
      {changes || !source ? `Import ${format.plural(changes, "channel")}` : "Take the list"}
    </ChangeButton>
  );
  return (
    <Card title="Preview" actions={button}>
      {result.refusal ? (
        <Note tone="warn">Choose fewer groups, because {result.refusal}.</Note>
      ) : (
        <p>
          Nothing is changed yet. The import adds {format.count(count("added"))}, updates{" "}
          {format.count(count("updated"))}, leaves {format.count(count("unchanged"))} unchanged and skips{" "}
          {format.count(count("skipped"))}.
          {count("gone") > 0 && ` The list no longer has ${format.plural(count("gone"), "channel")}.`}
          {source && ` Its source is ${source.name}, which is refreshed ${refreshed(source)}.`}
        </p>
      )}
      {result.warnings?.map((text) => (
        <Note key={text} tone="warn">
          {text}
        </Note>
      ))}
      {source?.epg && source.guides && (
        <Note icon="calendar">The list names an EPG at {source.guides.join(", ")}, which weir will use.</Note>
      )}
      <Dropped all={result.dropped} />
      {groups.length > 1 && (
        <details open={!!result.refusal || !!request.groups}>
          <summary>Only some groups</summary>
          <form
            class="fields"
            onChange={(e) => props.choose(new FormData(e.currentTarget).getAll("group").map(String))}
          >
            {groups.map((g) => (
              <div key={g.name} class="field">
                <label class="check">
                  <input type="checkbox" name="group" value={g.name} />
                  {g.name} ({format.count(g.channels)})
                </label>
              </div>
            ))}
          </form>
        </details>
      )}
      {!result.refusal && (
        <Table
          label="entries"
          {...paged(rows, (e) => `${e.title} ${e.channel} ${e.result}`)}
          id={(e) => String(e.index)}
          columns={[
            { title: "Title", kind: "title", cell: (e) => e.title },
            { title: "Name", cell: (e) => e.channel },
            {
              title: "Result",
              cell: (e) => (
                <>
                  <Badge tone={/added|updated/.test(e.result) ? "info" : "dim"}>{results[e.result]}</Badge>
                  {e.why && <small>{e.why}</small>}
                </>
              ),
            },
          ]}
        />
      )}
    </Card>
  );
}
