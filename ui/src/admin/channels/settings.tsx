// The fields for a channel's settings. They are made from the API's description, so a new key appears by itself.
import { useState } from "preact/hooks";
import { api, Field, format, Icon, ImageField, itemsIn, linesIn, listText, usePoll, type Values } from "../ui";
import { hints } from "./hints";

export type Settings = Record<string, unknown>;

type Property = {
  type?: string;
  enum?: string[];
  description?: string;
  "x-kind"?: string;
  anyOf?: { items?: Property }[];
};
export type Properties = Record<string, Property>;

export function useProperties() {
  const { data, error } = usePoll((signal) => api.GET("/api/v1/openapi.json", { signal }), [], 0);
  const document = data as { components: { schemas: { Settings: { properties: Properties } } } } | undefined;
  return { data: document?.components.schemas.Settings.properties, error };
}

/** The labels of the keys, by their groups. */
const groups: Record<string, Record<string, string>> = {
  "Listing in apps": {
    number: "Number",
    sub_number: "Subchannel",
    tags: "Groups",
    logo: "Logo",
    backdrop: "Backdrop",
    featured: "Featured",
    guide_id: "EPG ID",
    guide_name: "EPG name",
    guide_shift: "EPG time shift",
    stream_id: "Xtream Codes ID",
    description: "Description",
    age_rating: "Age rating",
    adult: "Only for adults",
    hidden: "Hide it from lists",
    programmes: "Programmes",
  },
  Transcoding: {
    ladder: "Renditions",
    codec: "Codec",
    preset: "Preset",
    tune: "Tuning",
    field_rate: "A frame for each field",
    encode_for_browsers: "Encode what browsers cannot play",
    ts_subtitles: "Subtitles in MPEG-TS",
  },
  Audio: { audio: "Audio tracks" },
  "DVR and archive": { dvr: "DVR", dvr_max: "Disk limit", archive: "Archive" },
  "When it is on air": {
    start: "Start",
    end: "End",
    on_air: "Read its inputs",
    on_demand: "Only while it has viewers",
    linger: "Stay open after the last viewer",
    end_with_encoder: "End when the encoder ends",
  },
  "Backups and failover": {
    backups: "Backup inputs",
    standby: "Keep the next input open",
    return_after: "Return after",
    stall: "Stalled for",
    black: "Black for",
    frozen: "Frozen for",
    silent: "Silent for",
    encoders: "Preferred encoders",
  },
  Encryption: { encryption: "Scheme" },
  Watermark: { watermark: "Mark each viewer's video" },
  Restreaming: { outputs: "Push it on to", clear_outputs: "Also if it is encrypted" },
  "Latency and playlists": {
    low_latency: "Low latency",
    target_duration: "Segment duration",
    part_target: "Part duration",
    window: "Playlist window",
    retention: "Retention",
    hold: "Wait for a late segment",
    block_for: "Longest blocking request",
    renditions: "Expected renditions",
    memory: "Memory limit",
  },
  "Ad breaks": { scte35: "Pass on SCTE 35", ad_markers: "Ad markers" },
  "Placement in a fleet": { needs: "Machine labels", cost: "CPU cost", pair: "Place it on a pair" },
};

const labels: Record<string, string> = Object.assign({ title: "Title", input: "Source" }, ...Object.values(groups));

export const labelOf = (key: string) => labels[key] ?? format.words(key);

/** A change of these keys does not restart a channel. */
export const seamless = [
  "title",
  ...Object.keys(groups["Listing in apps"] ?? {}),
  ...["outputs", "clear_outputs", "start", "end", "return_after", "needs", "cost", "pair", "watermark"],
];

const isList = (p: Property) => p.type === "array" || !p.type;
/** isURLs reports whether a field has one item a line, since those may have commas. */
const isURLs = (p: Property) => p.anyOf?.some((x) => x.items?.["x-kind"] === "output");
const zoned = /^$|(Z|[+-]\d\d:\d\d)$/;
const ladders = ["copy", "2160p", "1440p", "1080p", "720p", "480p", "360p", "240p", "audio"];

/** textOf returns a value as its field has it. */
export function textOf(value: unknown, p: Property) {
  if (p.type === "boolean") return value ? "on" : "";
  if (Array.isArray(value)) return isURLs(p) ? value.join("\n") : listText(value);
  const text = String(value ?? "");
  if (p["x-kind"] !== "date" || !text || !zoned.test(text)) return text;
  const date = new Date(text);
  return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

/** parse is the inverse of textOf. An empty field gives undefined, which stands for the default. */
export function parse(key: string, text: string, p: Property): unknown {
  if (p.type === "boolean") return !!text;
  if (!text) return undefined;
  if (p.type === "integer") return Number(text);
  if (isURLs(p)) return linesIn(text);
  if (key === "ladder" && ladders.includes(text)) return text;
  if (p["x-kind"] === "date" && /^[\d-]+T[\d:]+$/.test(text)) return new Date(text).toISOString();
  // A list may be in brackets, as in the config file. A group's name may have brackets of its own.
  return isList(p) ? itemsIn(key === "tags" ? text : text.replace(/^\[(.*)\]$/, "$1")) : text;
}

/** initialOf returns the text that the field of a key starts with. */
export function initialOf(key: string, p: Property, settings: Settings, defaults: Settings) {
  const value = settings[key] ?? (p.type === "boolean" ? defaults[key] : undefined);
  // One height in a list is only that rendition, and the comma keeps it a list.
  const single = key === "ladder" && Array.isArray(value) && value.length === 1 && /^\d+p$/.test(value[0]);
  return textOf(value, p) + (single ? "," : "");
}

type Props = { properties: Properties; settings: Settings; defaults: Settings };

/** Groups has a folded group for each topic. Those in which the channel has a setting of its own say so. */
export function Groups(props: Props & { backups: string[] }) {
  const { properties, settings, backups } = props;
  const others = Object.keys(properties).filter((key) => !labels[key] && key !== "version");
  const all = Object.entries(groups).map(([title, keys]): [string, string[]] => [title, Object.keys(keys)]);
  if (others.length) all.push(["Other settings", others]);
  const own = (keys: string[]) => keys.filter((key) => (key === "backups" ? backups.length : key in settings));
  return (
    <ul class="lines groups">
      {all.map(([title, keys]) => (
        <li key={title}>
          <details>
            <summary>
              {title} <small>{own(keys).map(labelOf).join(", ")}</small>
            </summary>
            <div class="columns">
              {keys.map((key) => {
                if (key === "backups") return <Backups key={key} initial={backups} />;
                if (key in tables) return <Rows key={key} name={key} {...props} />;
                return <Setting key={key} name={key} {...props} />;
              })}
            </div>
          </details>
        </li>
      ))}
    </ul>
  );
}

function Setting({ name, properties, settings, defaults }: Props & { name: string }) {
  const p = properties[name];
  if (!p) return null;
  const initial = initialOf(name, p, settings, defaults);
  if (isURLs(p)) {
    const example = "rtmp://live.example/app/KEY\nudp://239.1.1.1:5000";
    const hint = "Write one RTMP, RTMPS, SRT or UDP URL a line. Keys are shown as ***.";
    return <Field name={name} label={labelOf(name)} initial={initial} rows={3} placeholder={example} hint={hint} />;
  }
  const usual = textOf(defaults[name], p);
  const hint = (
    <>
      {hints[name] ?? p.description} <code>{name}</code>
    </>
  );
  const common = { name, label: labelOf(name), hint, initial };
  if (name === "logo" || name === "backdrop") return <ImageField {...common} />;
  if (p.type === "boolean") return <Field {...common} type="checkbox" />;
  if (p.enum) {
    return <Field {...common} options={[["", `Default (${usual})`], ...p.enum.map((e): [string, string] => [e, e])]} />;
  }
  if (p.type === "integer") return <Field {...common} type="number" placeholder={usual} />;
  if (p["x-kind"] === "date" && zoned.test(String(settings[name] ?? ""))) {
    return <Field {...common} type="datetime-local" />;
  }
  const suggestions = name === "ladder" ? ladders : p["x-kind"] === "fault" ? ["auto", "off", "10s"] : undefined;
  return <Field {...common} placeholder={usual} suggestions={suggestions} rows={name === "description" ? 3 : 0} />;
}

function Backups({ initial }: { initial: string[] }) {
  return (
    <Field
      label="Backup inputs"
      name="backups"
      rows={3}
      initial={initial.join("\n")}
      placeholder={"srt://backup.example.com:9000\nslate"}
      hint="Write one URL a line. When an input fails, the next takes over. The word slate shows colour bars."
    />
  );
}

type Column = { label: string; example?: string; options?: [string, string][]; parse?: (text: string) => unknown };

/** The settings that are lists of mappings: the button that adds a row, and the fields of one. */
export const tables: Record<string, { add: string; columns: Record<string, Column> }> = {
  programmes: {
    add: "Add a programme",
    columns: {
      title: { label: "Programme" },
      start: { label: "Starts at", example: "20:15" },
      length: { label: "Length", example: "30m" },
      days: { label: "Days", example: "sat, sun", parse: itemsIn },
      description: { label: "About" },
      subtitle: { label: "Sub-title" },
      categories: { label: "Categories", parse: itemsIn },
      image: { label: "Image URL" },
    },
  },
  audio: {
    add: "Add a track",
    columns: {
      track: { label: "Track of the input", example: "1", parse: (text) => Number(text) || text },
      side: {
        label: "Side",
        options: [
          ["", "Both"],
          ["left", "Left"],
          ["right", "Right"],
        ],
      },
      language: { label: "Language", example: "en" },
      role: {
        label: "Role",
        options: [
          ["", "As in the input"],
          ["main", "Main audio"],
          ["commentary", "Commentary"],
          ["description", "Audio description"],
          ["dialogue", "Hard of hearing"],
        ],
      },
      name: { label: "Name in menus", example: "Stadium" },
    },
  },
};

function Rows({ name, settings }: Props & { name: string }) {
  const initial = (settings[name] ?? []) as Settings[];
  const [count, setCount] = useState(initial.length);
  return (
    <fieldset class="stack wide">
      <legend>{labelOf(name)}</legend>
      {[...Array(count).keys()].map((i) => (
        <div key={i} class="fields">
          {Object.entries(tables[name]?.columns ?? {}).map(([key, column]) => (
            <Field
              key={key}
              label={column.label}
              name={`${name}[${i}].${key}`}
              initial={textOf(initial[i]?.[key], {})}
              placeholder={column.example}
              options={column.options}
            />
          ))}
        </div>
      ))}
      <small>
        {hints[name]} To remove one, clear its fields. <code>{name}</code>
      </small>
      <div class="row">
        <button type="button" onClick={() => setCount(count + 1)}>
          <Icon name="add" />
          {tables[name]?.add}
        </button>
      </div>
    </fieldset>
  );
}

/** rowsOf returns up to `most` rows of a table from the fields that `value` reads, without the empty ones. */
export function rowsOf(name: string, value: (i: number, key: string) => ReturnType<Values>, most: number) {
  const all = Array.from({ length: most }, (_, i) =>
    Object.entries(tables[name]?.columns ?? {}).flatMap(([key, column]) => {
      const text = value(i, key);
      return text ? [[key, column.parse?.(text) ?? text]] : [];
    }),
  );
  return all.filter((fields) => fields.length).map((fields) => Object.fromEntries(fields));
}
