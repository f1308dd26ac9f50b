// Traces: whose watermark a capture or a restream has.
import { signal } from "@preact/signals";
import {
  ApiError,
  api,
  asError,
  authorization,
  Badge,
  base64,
  body,
  Card,
  ChangeButton,
  changes,
  errorOf,
  Facts,
  Field,
  Form,
  fieldError,
  format,
  href,
  Loaded,
  Note,
  param,
  readOnly,
  type Schema,
  setParams,
  Table,
  type Tone,
  toast,
  usePoll,
  type Values,
} from "../ui";

type Trace = Schema<"Trace">;
type Suspect = Schema<"TraceSuspect">;

/** The IDs of the traces whose files this tab sends. */
const sending = signal<string[]>([]);

const tones: Record<Trace["state"], Tone> = {
  running: "info",
  named: "good",
  no_mark: "warn",
  too_little: "warn",
  no_match: "warn",
  failed: "bad",
  cancelled: "dim",
};

/** Traces starts traces, and shows the one that the param `trace` names, or else the newest. */
export function Traces() {
  const all = usePoll((signal) => api.GET("/api/v1/traces", { signal }));
  const chosen = param("trace") || all.data?.traces[0]?.id;
  return (
    <>
      {chosen && <Answer id={chosen} />}
      <Start />
      {all.data?.traces.length !== 0 && (
        <Card title="Traces">
          <Table
            label="traces"
            rows={all.data?.traces}
            error={all.error}
            id={(t) => t.id}
            columns={[
              {
                title: "Capture or restream",
                kind: "title",
                cell: (t) => <a href={href(["piracy"], { tab: "traces", trace: t.id })}>{t.source}</a>,
              },
              { title: "State", cell: (t) => <Badge tone={tones[t.state]}>{t.state}</Badge> },
              { title: "Named", cell: (t) => t.suspects.map((s) => s.name).join(", ") },
              { title: "Started", cell: (t) => format.ago(t.started) },
              { title: "By", kind: "detail", cell: (t) => t.by },
            ]}
          />
        </Card>
      )}
    </>
  );
}

function Start() {
  return (
    <Card title="New trace">
      <p class="dim">
        It needs about two minutes of a channel that had a watermark then. Only the parts of a file that weir reads are
        uploaded.
      </p>
      <Form verb="Trace" submit={start} disabled={readOnly.value}>
        <div class="fields">
          <Field label="Capture" name="file" type="file" hint="A video file in any common format." />
          <Field
            label="Or the URL of a restream"
            name="url"
            placeholder="http://pirate.example/live/7.m3u8"
            hint="The origin opens it. Add |User-Agent=VLC if its server wants that."
          />
        </div>
        <details>
          <summary>More options</summary>
          <div class="fields">
            <Field
              label="Subjects of your own tokens"
              name="subjects_file"
              type="file"
              hint="A text file with one sub, jti or whole token a line. weir knows subscribers, links and sessions."
            />
            <Field
              label="Their issuer"
              name="issuer"
              hint="The iss, or else the ID of the key. weir knows those that its edges have now."
            />
            <Field label="Begin at minute" name="from" type="number" min={0} step="any" />
            <Field label="Minutes to read at most" name="limit" type="number" min={1} max={360} initial={20} />
          </div>
        </details>
      </Form>
    </Card>
  );
}

function chosenFile(data: FormData, name: string) {
  const file = data.get(name);
  return file instanceof File && file.name ? file : undefined;
}

async function start(value: Values, data: FormData) {
  const file = chosenFile(data, "file");
  const subjects = chosenFile(data, "subjects_file");
  const url = value("url");
  if (!file === !url) throw fieldError("url", "Give either a capture or a URL.");
  const request = {
    url: url || undefined,
    file: file?.name,
    size: file?.size,
    from: 60 * Number(value("from")),
    limit: 60 * Number(value("limit")),
    issuers: value("issuer") ? [value("issuer")] : undefined,
    subjects_file: subjects && (await base64(subjects)),
  };
  const trace = await body(api.POST("/api/v1/traces", { body: request }));
  setParams({ trace: trace.id });
  if (file) void send(trace, file);
}

/** send gives a trace the pieces of its file until it has ended, whichever view is shown. */
async function send(first: Trace, file: File) {
  const { id } = first;
  const ask = (e: Event) => e.preventDefault();
  addEventListener("beforeunload", ask);
  sending.value = [...sending.peek(), id];
  for (let trace = first, failures = 0; trace.state === "running";) {
    try {
      trace = await advance(trace, file);
      failures = 0;
    } catch (e) {
      trace.wanted = undefined;
      failures++;
      if (e instanceof ApiError && e.status === 0 && failures < 5) continue;
      toast(`The upload of ${file.name} has stopped. ${asError(e).message}`, "bad");
      break;
    }
  }
  sending.value = sending.peek().filter((other) => other !== id);
  removeEventListener("beforeunload", ask);
  changes.value++;
}

/** advance sends the piece that a trace wants, or else waits a moment, and returns the trace. */
async function advance({ id, wanted }: Trace, file: File): Promise<Trace> {
  if (!wanted) {
    await new Promise((resolve) => setTimeout(resolve, 250));
    return body(api.GET("/api/v1/traces/{trace}", { params: { path: { trace: id } } }));
  }
  const piece = await file.slice(wanted.offset, wanted.offset + wanted.size).arrayBuffer();
  // Not by the client, which would have all polls repeat their requests after each piece.
  const response = await fetch(new URL(`api/v1/traces/${id}/capture?offset=${wanted.offset}`, document.baseURI), {
    method: "PUT",
    headers: { ...authorization(), "Content-Type": "application/octet-stream" },
    body: piece,
  }).catch(() => {
    throw new ApiError("The connection to the node broke.", 0);
  });
  if (!response.ok) throw errorOf(response.status, await response.text());
  return response.json();
}

function Answer({ id }: { id: string }) {
  const params = { path: { trace: id } };
  const poll = usePoll((signal) => api.GET("/api/v1/traces/{trace}", { params, signal }), [id], 1000);
  const cancel = (
    <ChangeButton icon="stop" onClick={() => api.DELETE("/api/v1/traces/{trace}", { params })}>
      Cancel
    </ChangeButton>
  );
  return (
    <Loaded of={poll}>
      {(t) => (
        <Card title={t.source} actions={t.state === "running" && cancel}>
          {t.suspects.length !== 1 && <Note tone={tones[t.state]}>{t.text}</Note>}
          {t.state === "running" && <progress aria-label="Progress" {...progressOf(t)} />}
          {sending.value.includes(id) && <p class="dim">Keep this tab open: it sends the file.</p>}
          {t.suspects.map((s) => (
            <Named key={s.text} suspect={s} />
          ))}
          {t.notes?.map((text) => (
            <p key={text}>{text}</p>
          ))}
          <Facts
            across
            of={{
              "Video read": format.length(t.read) + (t.duration ? ` of ${format.length(t.duration)}` : ""),
              "Marked segments": format.count(t.segments),
              Candidates: t.candidates ? format.count(t.candidates) : "",
              Uploaded: t.received ? format.bytes(t.received) : "",
            }}
          />
        </Card>
      )}
    </Loaded>
  );
}

/** progressOf has no value until there is a mark, since only that says how much video is needed. */
const progressOf = (t: Trace) => (t.more ? { value: t.read, max: t.read + t.more } : {});

/** linksOf returns the views at which an operator acts on a suspect, by their titles. */
function linksOf({ kind, name, link }: Suspect): Record<string, string> {
  const sessions = href(["viewers"], { tab: "sessions", subject: name });
  const links = href(["links"], { q: link ?? name });
  switch (kind) {
    case "subscriber":
      return { [`Open ${name}`]: href(["subscribers", name]), "Show their sessions": sessions };
    case "subject":
      return { "Show their sessions": sessions, [link ? "Show the link" : "Show their links"]: links };
    case "token":
      return { "Show the link": links };
    case "removed_subscriber":
      return { "Show the snapshots": href(["backups"]) };
  }
}

function Named({ suspect }: { suspect: Suspect }) {
  return (
    <>
      <Note tone="good">{suspect.text}</Note>
      <div class="row">
        {Object.entries(linksOf(suspect)).map(([title, to], i) => (
          <a key={title} class={i ? "button" : "button primary"} href={to}>
            {title}
          </a>
        ))}
      </div>
      <details>
        <summary>The {format.plural(suspect.segments.length, "segment")} that it rests on</summary>
        <Table
          label="segments"
          rows={suspect.segments}
          id={(s) => String(s.at)}
          columns={[
            { title: "In the video at", kind: "title", cell: (s) => format.length(s.at) },
            { title: "Pattern", kind: "number", cell: (s) => s.pattern },
            { title: "Variant", cell: (s) => s.variant },
            { title: "Strength", kind: "number", cell: (s) => s.strength.toFixed(1) },
          ]}
        />
      </details>
    </>
  );
}
