// The dialogs that change one setting, and that give it its default back.
import { useState } from "preact/hooks";
import { Action, api, body, type Edit, EditAction, Field, format, Icon, ImageField, Note, type Values } from "../ui";
import { itemsOf, linesOf, type Setting } from "./value";

export type Props = { of: Setting; version: string };

/** reread returns a setting as it is now. */
export async function reread({ key }: Setting): Promise<Props> {
  const { settings, version } = await body(api.GET("/api/v1/settings"));
  const of = settings.find((s) => s.key === key);
  if (!of) throw new Error("The node no longer has this setting.");
  return { of, version };
}

/** textOf returns a setting as its field has it. The node parses that by the rules of the config file. */
function textOf(s: Setting) {
  if (s.fields) return linesOf(s, s.value).join("\n");
  const items = itemsOf(s.value);
  if (!s.key.endsWith(".ladder")) return items.join(s.list ? "\n" : ", ");
  // Without brackets, one height also stands for all below it.
  return Array.isArray(s.value) ? `[${items.join(", ")}]` : items.join(", ");
}

export function Change(now: Props) {
  const s = now.of;
  const composed = (value: Values, data: FormData) => ({ [s.key]: textOf({ ...s, value: objectsOf(s, value, data) }) });
  async function save({ base, value, data, touched }: Edit<Props>) {
    const typed = s.fields ? objectsOf(s, value, data) : value(s.key);
    if (touched.length)
      await api.PATCH("/api/v1/settings", { body: { set: { [s.key]: typed }, version: base.version } });
    return `“${s.title}” is saved.`;
  }
  return (
    <EditAction
      label={
        <>
          Change…<span class="offscreen"> {s.title}</span>
        </>
      }
      title={s.fields ? s.title : s.group}
      of={now}
      read={() => reread(s)}
      fields={({ of }) => ({ [s.key]: textOf(of) })}
      composed={s.fields && composed}
      labels={{ [s.key]: s.title }}
      save={save}
    >
      {({ of: opened }) => (
        <>
          {s.fields ? <Objects of={opened} /> : <Input of={opened} />}
          {s.caution && <Note tone="warn">{s.caution}</Note>}
          <small>
            Default: {linesOf(s, s.default).join(", ")} · Config key: <code>{s.key}</code>
          </small>
        </>
      )}
    </EditAction>
  );
}

function Input({ of: s }: { of: Setting }) {
  const common = { label: s.title, name: s.key, hint: s.help, initial: textOf(s) };
  if (s.type === "boolean") return <Field {...common} options={{ true: "On", false: "Off" }} />;
  if (s.enum) return <Field {...common} options={s.enum.map((word): [string, string] => [word, word])} />;
  if (s.key === "brand.logo") return <ImageField {...common} stored />;
  if (s.key === "brand.colour") return <ColourField {...common} />;
  if (!s.list || s.key.endsWith(".ladder")) return <Field {...common} />;
  const mail = common.initial.includes("://***@") ? " You may edit a mail server's from and to." : "";
  const masked = common.initial.includes("***") ? ` A line with *** keeps its secret unless you edit it.${mail}` : "";
  return <Field {...common} rows={4} hint={`${s.help} Write one a line.${masked}`} />;
}

/** ColourField takes a pasted colour, or one from the browser's picker. */
function ColourField({ initial, ...field }: { label: string; name: string; hint: string; initial: string }) {
  const [colour, setColour] = useState(initial);
  return (
    <>
      <Field {...field} value={colour} onInput={setColour} />
      <input
        type="color"
        class="colour-picker"
        aria-label="Pick a colour"
        value={/^#[\da-f]{6}$/i.test(colour) ? colour : "#808080"}
        onInput={(event) => setColour(event.currentTarget.value)}
      />
    </>
  );
}

const nameOf = (s: Setting, row: number, field: string) => `${s.key}[${row}].${field}`;

/** Objects has a row of fields for each item of a list. */
function Objects({ of: s }: { of: Setting }) {
  const items = itemsOf(s.value) as Record<string, unknown>[];
  const [rows, setRows] = useState(items.length + 1);
  return (
    <>
      <p>{s.help} To remove a row, clear its fields.</p>
      {[...Array(rows).keys()].map((row) => (
        <div key={row} class="fields">
          {s.fields?.map(({ name, type }) => (
            <Field
              key={name}
              label={format.capital(format.words(name))}
              name={nameOf(s, row, name)}
              type={type === "integer" ? "number" : "text"}
              initial={itemsOf(items[row]?.[name]).join(", ")}
            />
          ))}
        </div>
      ))}
      <div class="row">
        <button type="button" onClick={() => setRows(rows + 1)}>
          <Icon name="add" />
          Add a row
        </button>
      </div>
    </>
  );
}

/** objectsOf reads the fields of Objects, without the empty ones. */
function objectsOf(s: Setting, value: Values, data: FormData) {
  const rows = [...data.keys()].length / (s.fields?.length ?? 1);
  const all = [...Array(rows).keys()].map((row) =>
    (s.fields ?? []).flatMap(({ name, type, list }): [string, unknown][] => {
      const text = value(nameOf(s, row, name));
      if (!text) return [];
      if (list) return [[name, text.split(/[\s,;]+/).filter(Boolean)]];
      return [[name, type === "integer" ? Number(text) : text]];
    }),
  );
  return all.filter((fields) => fields.length).map((fields) => Object.fromEntries(fields));
}

export function Reset({ of: s }: { of: Setting }) {
  const submit = () => api.PATCH("/api/v1/settings", { body: { unset: [s.key] } }).then(() => `“${s.title}” is reset.`);
  return (
    <Action label="Reset…" kind="quiet" title={`Reset “${s.title}”?`} verb="Reset" submit={submit}>
      {s.read_only ? (
        <p>The service's value is deleted. This machine keeps its own.</p>
      ) : (
        <p>
          It gets its default back: <b>{linesOf(s, s.default).join(", ")}</b>
        </p>
      )}
      {s.caution && <Note tone="warn">{s.caution}</Note>}
    </Action>
  );
}
