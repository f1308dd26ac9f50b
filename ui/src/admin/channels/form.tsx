// The form that adds a channel, and changes one.
import { useMemo, useRef, useState } from "preact/hooks";
import {
  ApiError,
  api,
  asError,
  body,
  Card,
  type Edit,
  Editor,
  Failure,
  Field,
  go,
  has,
  Loaded,
  linesIn,
  Note,
  node,
  Owned,
  readOnly,
  type Schema,
  toast,
  usePoll,
  type Values,
  View,
  valuesOf,
} from "../ui";
import { listingEffects } from "../videos/effects";
import { makeKeyFor } from "./keys";
import { at, back, type Channel, done } from "./parts";
import {
  Groups,
  initialOf,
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

const linesOf = (rows: Settings[]) => rows.map((row) => Object.values(row).join(" · ")).join("\n");

/** spreadOf returns the settings that have several fields: the inputs, and the rows of each table. */
function spreadOf(value: Values, data: FormData) {
  const source = value("source");
  let first = source === "url" || source === "multicast" ? value("address") : source;
  if (source === "multicast" && !first.includes("://")) first = `udp://@${first}`;
  const rows = Object.entries(tables).map(([name, { columns }]): [string, Settings[]] => {
    const fields = [...data.keys()].filter((field) => field.startsWith(`${name}[`)).length;
    return [name, rowsOf(name, (i, key) => value(`${name}[${i}].${key}`), fields / Object.keys(columns).length)];
  });
  return { input: source === "http" ? [] : [first, ...linesIn(value("backups"))], rows };
}

function composed(value: Values, data: FormData) {
  const { input, rows } = spreadOf(value, data);
  return { input: input.join("\n"), ...Object.fromEntries(rows.map(([name, all]) => [name, linesOf(all)])) };
}

/** editing returns what an Editor needs to know of the settings. */
function editing(properties: Properties) {
  const keys = Object.keys(properties).filter((key) => key !== "version");
  function fields({ settings, defaults }: Opened) {
    const texts = keys.map((key) => {
      if (key === "input") return [key, inputsOf(settings).join("\n")];
      if (!(key in tables)) return [key, initialOf(key, properties[key] ?? {}, settings, defaults)];
      const rows = (settings[key] ?? []) as Settings[];
      return [key, linesOf(rowsOf(key, (i, column) => textOf(rows[i]?.[column], {}).trim(), rows.length))];
    });
    return Object.fromEntries(texts);
  }
  return { fields, composed, labels: Object.fromEntries(keys.map((key) => [key, labelOf(key)])) };
}

/** settingsOf returns all settings after an edit. Those that were cleared are undefined. */
function settingsOf({ base, touched, value, data }: Edit<Opened>, properties: Properties): Settings {
  const { input, rows } = spreadOf(valuesOf(data), data);
  const spread: Settings = { input, ...Object.fromEntries(rows) };
  const changes = touched.map((key) => [key, spread[key] ?? parse(key, value(key), properties[key] ?? {})]);
  return { ...base.settings, ...Object.fromEntries(changes), version: base.version };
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

type Opened = { settings: Settings; defaults: Settings; version: string };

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
  title
    .toLowerCase()
    .normalize("NFD")
    .replace(/\p{M}/gu, "")
    .split(/[^a-z0-9]/)
    .filter(Boolean)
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
  const opened: Opened = { settings: { input: ["publish"] }, defaults: blank.data?.defaults ?? {}, version: "new" };
  async function add(channel: string, settings: Settings) {
    const text = await put(channel, settings, "added");
    const inputs = inputsOf(settings);
    if (has("origin") && (!inputs.length || inputs.includes("publish"))) {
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
            <Editor
              verb="Add channel"
              pinned
              disabled={readOnly.value}
              of={opened}
              {...editing(properties)}
              save={(edit) => add(edit.value("channel"), settingsOf(edit, properties))}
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
            </Editor>
          )}
        </Loaded>
      </Card>
    </View>
  );
}

export function EditChannel({ of: c, definition }: { of: Channel; definition: Definition }) {
  const poll = useProperties();
  const owned = definition.source === "file";
  const pushed = !!c.encoder && !owned;
  const open = (d: Definition): Opened => ({ ...d, settings: { input: pushed ? ["publish"] : [], ...d.settings } });
  // biome-ignore lint/correctness/useExhaustiveDependencies: these are all that open depends on.
  const opened = useMemo(() => open(definition), [definition, pushed]);
  const read = async () => open(await body(api.GET("/api/v1/channels/{channel}/encoder", at(c.channel))));
  const effects = (edit: Edit<Opened>) => [
    ...listingEffects(edit),
    edit.text("encryption") === "none" && "It is then sent unencrypted.",
    c.status === "live" &&
      edit.touched.some((key) => !seamless.includes(key)) &&
      "Saving restarts the channel. Viewers wait a few seconds, and an encoder may have to reconnect.",
  ];
  async function save(settings: Settings) {
    const text = await put(c.channel, settings, "saved");
    go(["channels", c.channel]);
    return text;
  }
  return (
    <Card>
      {owned && <Owned what="this channel">To change it, edit the file and reload weir.</Owned>}
      <Loaded of={poll}>
        {(properties) => (
          <Editor
            verb="Save"
            pinned
            disabled={owned || readOnly.value}
            of={opened}
            read={read}
            {...editing(properties)}
            effects={effects}
            save={(edit) => save(settingsOf(edit, properties))}
          >
            {(loaded) => (
              <>
                <div class="columns">
                  <Field label="Title" name="title" hint={titleHint} />
                </div>
                <Fields properties={properties} {...loaded} />
              </>
            )}
          </Editor>
        )}
      </Loaded>
    </Card>
  );
}
