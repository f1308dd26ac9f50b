// The import of an M3U list, with a preview.
import { useRef, useState } from "preact/hooks";
import {
  ApiError,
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
  View,
} from "../ui";
import { OfferGuides } from "./guides";
import { back } from "./parts";

type Request = Schema<"ImportRequest">;

/** maxList is what fits into a request in base64. */
const maxList = 23 << 20;

const base64 = (list: Blob) =>
  new Promise<string>((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result).replace(/^[^,]*,?/, ""));
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(list);
  });

const send = (request: Request) => body(api.POST("/api/v1/import", { body: request }));

const places = { file: "A file", url: "A URL", text: "Text that I paste" };
const modes = {
  "": "New ones on demand, the others as before",
  true: "All on demand",
  false: "All the time",
};

export function ImportList() {
  const [place, setPlace] = useState("file");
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
    const list = new Blob([data.get("list") ?? ""]);
    if (list.size > maxList) {
      const error = "It has more than 23 MiB. Give its URL, or use the command weir channel import.";
      throw new ApiError(error, 413, "too_large", [{ field: "list", error }]);
    }
    const from = place === "url" ? { url: value("url") } : { list: await base64(list) };
    await look({ ...from, prefix: value("prefix"), on_demand: value("mode") ? value("mode") === "true" : undefined });
  };
  return (
    <View title="Import a list" about="Each live stream of an M3U list becomes a channel." back={back}>
      <Card>
        <div onInput={forget}>
          <Form verb="Preview" submit={submit} disabled={readOnly.value}>
            <div class="columns">
              <Field label="The list is" name="place" options={places} value={place} onInput={setPlace} />
              {place === "file" && <Field label="M3U file" name="list" type="file" required />}
              {place === "text" && <Field label="M3U text" name="list" rows={6} required placeholder="#EXTM3U" />}
              {place === "url" && <Field label="URL" name="url" required hint="The origin fetches it." />}
            </div>
            <div class="columns">
              <Field
                label="Read the channels"
                name="mode"
                options={modes}
                hint="On demand, weir reads one only while it has viewers, and keeps no DVR."
              />
              <Field label="Prefix" name="prefix" hint="It goes in front of the names, to keep two providers apart." />
            </div>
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

const results = { added: "add", updated: "update", unchanged: "unchanged", skipped: "skip" };

function Result(props: {
  request: Request;
  result: Schema<"Import">;
  outdated?: boolean;
  choose: (groups: string[]) => void;
}) {
  const { request, result } = props;
  const count = (kind: string) => result.entries.filter((e) => e.result === kind).length;
  const changes = count("added") + count("updated");
  const groups = result.groups?.filter((g) => g.channels) ?? [];
  const rows = result.entries.map((e, place) => ({ ...e, place }));
  async function run() {
    const { entries, warnings } = await send(request);
    for (const text of warnings ?? []) toast(text, "warn");
    go(["channels"]);
    return `Imported ${format.plural(entries.filter((e) => /added|updated/.test(e.result)).length, "channel")}.`;
  }
  const button = (
    <ChangeButton kind="primary" disabled={!changes || props.outdated} onClick={run}>
      Import {format.plural(changes, "channel")}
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
        </p>
      )}
      {result.warnings?.map((text) => (
        <Note key={text} tone="warn">
          {text}
        </Note>
      ))}
      {result.guides && <OfferGuides urls={result.guides} />}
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
          id={(e) => String(e.place)}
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
