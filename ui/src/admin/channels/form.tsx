// The form that adds a channel, and changes one.
import { useRef, useState } from "preact/hooks";
import {
  ApiError,
  api,
  asError,
  body,
  Card,
  Failure,
  Field,
  Form,
  go,
  has,
  Loaded,
  Note,
  node,
  Owned,
  readOnly,
  type Schema,
  toast,
  usePoll,
  View,
} from "../ui";
import { makeKeyFor } from "./keys";
import { at, back, type Channel, done } from "./parts";
import {
  Groups,
  initialOf,
  items,
  labelOf,
  type Properties,
  parse,
  rowsOf,
  type Settings,
  seamless,
  tables,
  textOf,
  useProperties,
} from "./settings";
import "./style.css";

type Definition = Schema<"Definition">;

export const useDefinition = (name?: string) =>
  usePoll((signal) => !!name && api.GET("/api/v1/channels/{channel}/encoder", { ...at(name), signal }), [name], 0);

const sources = {
  publish: "OBS or another encoder pushes it",
  url: "A camera or a URL",
  multicast: "Multicast",
  test: "A test pattern",
  http: "FFmpeg uploads it as HLS",
};

const hints: Record<string, string> = {
  publish: "The encoder sends it by RTMP or SRT, with a stream key.",
  url: "weir reads RTSP, SRT, RTMP, HLS and MPEG-TS by HTTP.",
  multicast: "weir joins a group, and reads MPEG-TS by UDP or RTP.",
  test: "weir makes a picture with a clock, and a tone.",
  http: "The encoder cuts the segments, and uploads them by HTTP.",
};

function sourceOf(input = "") {
  if (!input) return "http";
  if (input === "publish" || input === "test") return input;
  return /^(udp|rtp):/i.test(input) ? "multicast" : "url";
}

const inputsOf = (settings: Settings) => (settings.input ?? []) as string[];

/** changesOf returns the settings whose fields differ from what they started with. Those that were cleared are undefined. */
function changesOf(data: FormData, properties: Properties, { settings, defaults }: Opened) {
  const value = (name: string) => String(data.get(name) ?? "").trim();
  const changes: Settings = {};
  for (const [key, p] of Object.entries(properties)) {
    if (key === "input" || key === "version" || key in tables) continue;
    if (value(key) !== initialOf(key, p, settings, defaults).trim()) changes[key] = parse(key, value(key), p);
  }
  const source = value("source");
  let first = source === "url" || source === "multicast" ? value("address") : source;
  if (source === "multicast" && !first.includes("://")) first = `udp://@${first}`;
  const inputs = source === "http" ? [] : [first, ...items(value("backups"), "\n")];
  if (inputs.join("\n") !== inputsOf(settings).join("\n")) changes.input = inputs;
  for (const [name, { columns }] of Object.entries(tables)) {
    const before = (settings[name] ?? []) as Settings[];
    const fields = [...data.keys()].filter((field) => field.startsWith(`${name}[`)).length;
    const rows = rowsOf(name, (i, key) => value(`${name}[${i}].${key}`), fields / Object.keys(columns).length);
    const unchanged = rowsOf(name, (i, key) => textOf(before[i]?.[key], {}), before.length);
    if (JSON.stringify(rows) !== JSON.stringify(unchanged)) changes[name] = rows;
  }
  return changes;
}

/** put stores settings. The form has the first input in one field and the others in another, so their errors go there. */
async function put(name: string, settings: Settings, what: string) {
  try {
    return await done(api.PUT("/api/v1/channels/{channel}/encoder", { ...at(name), body: settings }), what);
  } catch (e) {
    for (const f of e instanceof ApiError ? e.fields : []) {
      const [input, index] = f.field.match(/^input(?:\[(\d+)\])?/) ?? [];
      if (input && Number(index) > 0) Object.assign(f, { field: "backups", error: `Line ${index}: ${f.error}` });
      else if (input) f.field = "address";
      const [, output] = f.field.match(/^outputs\[(\d+)\]/) ?? [];
      if (output) Object.assign(f, { field: "outputs", error: `Line ${Number(output) + 1}: ${f.error}` });
    }
    throw e;
  }
}

type Opened = { settings: Settings; defaults: Settings };

function Fields({ properties, settings, defaults }: Opened & { properties: Properties }) {
  const [first, ...backups] = inputsOf(settings);
  const [source, setSource] = useState(sourceOf(first));
  const { rtmp, rtmps, srt } = node.value.urls;
  const masked = first?.includes("***") && "*** keeps its password or key. If you change the URL, type that again.";
  const address = { name: "address", required: true, initial: source === sourceOf(first) ? first : "" };
  return (
    <>
      <div class="columns">
        <Field label="Source" name="source" options={sources} value={source} onInput={setSource} hint={hints[source]} />
        {source === "url" && (
          <Field
            key={source}
            {...address}
            label="URL"
            placeholder="rtsp://user:password@camera1/stream"
            hint={masked || "Options follow a |, as in |User-Agent=Player."}
          />
        )}
        {source === "multicast" && (
          <Field
            key={source}
            {...address}
            label="Group and port"
            placeholder="239.1.1.1:5000"
            hint="Add ?interface=eth1&program=2 to choose the network and the programme."
          />
        )}
      </div>
      {source === "publish" && !(rtmp || rtmps || srt) && (
        <Note tone="warn">
          No encoder can connect yet. Set <code>ingest.rtmp</code> or <code>ingest.srt.listen</code> on the origin.
        </Note>
      )}
      <Groups properties={properties} settings={settings} defaults={defaults} backups={backups} />
    </>
  );
}

const slugOf = (title: string) =>
  items(
    title
      .toLowerCase()
      .normalize("NFD")
      .replace(/\p{M}/gu, "")
      .replace(/[^a-z0-9]/g, " "),
    " ",
  )
    .join("-")
    .slice(0, 64);

const titleHint = "Viewers see this in apps and in the player.";

export function AddChannel() {
  const query = { limit: 0 };
  const list = usePoll((signal) => api.GET("/api/v1/channels", { params: { query }, signal }), [], 0);
  const free = useRef<string>(undefined);
  free.current ??= list.data && `channel-${list.data.total + 1}`;
  const blank = useDefinition(free.current);
  const { data: properties, error } = useProperties();
  const [title, setTitle] = useState("");
  const [typed, setTyped] = useState<string>();
  const name = typed ?? (slugOf(title) || free.current);
  const opened = { settings: { input: ["publish"] }, defaults: blank.data?.defaults ?? {} };
  async function add(channel: string, data: FormData) {
    const settings = { ...opened.settings, ...changesOf(data, properties ?? {}, opened), version: "new" };
    const text = await put(channel, settings, "added");
    if (has("origin") && (!settings.input.length || settings.input.includes("publish"))) {
      await makeKeyFor(channel).catch((e) => toast(`It has no stream key yet: ${asError(e).message}`, "warn"));
    }
    go(["channels", channel]);
    return text;
  }
  return (
    <View title="Add a channel" back={back}>
      <Card>
        <Failure error={list.error ?? error} />
        <Loaded of={{ ...blank, data: blank.data && properties }}>
          {(properties) => (
            <Form
              verb="Add channel"
              pinned
              disabled={readOnly.value}
              submit={(value, data) => add(value("channel"), data)}
              onCancel={() => go(["channels"])}
            >
              <div class="columns">
                <Field label="Title" name="title" placeholder="News 24" hint={titleHint} onInput={setTitle} autofocus />
                <Field
                  label="Name"
                  name="channel"
                  value={name}
                  onInput={setTyped}
                  required
                  hint="It is part of the channel's URLs, and cannot be changed later."
                />
              </div>
              <Fields properties={properties} {...opened} />
            </Form>
          )}
        </Loaded>
      </Card>
    </View>
  );
}

export function EditChannel({ of: c, definition }: { of: Channel; definition: Definition }) {
  const poll = useProperties();
  // The fields follow the node until the operator types. From then on they stay, and a save sends what differs.
  const [draft, setDraft] = useState<{ opened: Definition; base: Definition; keys: string[] }>();
  const { opened, base } = draft ?? { opened: definition, base: definition };
  const owned = opened.source === "file";
  const own = (d: Definition): Settings => ({ input: c.encoder && !owned ? ["publish"] : [], ...d.settings });
  const start = { settings: own(opened), defaults: opened.defaults };
  async function save(data: FormData, properties: Properties) {
    try {
      const changes = changesOf(data, properties, start);
      const text = await put(c.channel, { ...own(base), ...changes, version: base.version }, "saved");
      go(["channels", c.channel]);
      return text;
    } catch (e) {
      if (!(e instanceof ApiError) || e.reason !== "changed") throw e;
      const latest = await body(api.GET("/api/v1/channels/{channel}/encoder", at(c.channel)));
      setDraft({ opened, base: latest, keys: draft?.keys ?? [] });
      throw new Error(conflict(own(base), own(latest)));
    }
  }
  return (
    <Card>
      {owned && <Owned what="this channel">To change it, edit the file and reload weir.</Owned>}
      <Loaded of={poll}>
        {(properties) => (
          <div
            onInput={({ currentTarget }) => {
              const data = new FormData(currentTarget.querySelector("form") ?? undefined);
              setDraft({ opened, base, keys: Object.keys(changesOf(data, properties, start)) });
            }}
          >
            <Form
              key={opened.version}
              verb="Save"
              pinned
              disabled={owned || readOnly.value}
              submit={(_, data) => save(data, properties)}
            >
              <div class="columns">
                <Field label="Title" name="title" initial={opened.settings.title} hint={titleHint} />
              </div>
              <Fields properties={properties} {...start} />
              {c.status === "live" && draft?.keys.some((key) => !seamless.includes(key)) && (
                <Note tone="warn">
                  Saving restarts the channel. Viewers wait a few seconds, and an encoder may have to reconnect.
                </Note>
              )}
            </Form>
          </div>
        )}
      </Loaded>
    </Card>
  );
}

function conflict(before: Settings, after: Settings) {
  const show = (value: unknown) =>
    value === undefined ? "the default" : typeof value === "boolean" ? (value ? "on" : "off") : textOf(value, {});
  const theirs = Object.keys({ ...before, ...after })
    .filter((key) => JSON.stringify(before[key]) !== JSON.stringify(after[key]))
    .map((key) => (key in tables ? labelOf(key) : `${labelOf(key)} is now ${show(after[key])}`));
  const what = theirs.length ? `: ${theirs.join("; ")}` : "";
  return `Nothing was saved, because another operator has changed this channel${what}. Save again to apply your changes on top of theirs.`;
}
