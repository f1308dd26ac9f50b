// The dialogs that change one setting, and that give it its default back.
import { useState } from "preact/hooks";
import {
  Action,
  api,
  ChangeButton,
  Dialog,
  Field,
  Form,
  format,
  Icon,
  ImageField,
  Note,
  type Submit,
  type Values,
} from "../ui";
import { itemsOf, linesOf, type Setting } from "./value";

type Props = { of: Setting; version: string };

export function Change(now: Props) {
  const [opened, setOpened] = useState<Props>();
  const close = () => setOpened(undefined);
  return (
    <>
      <ChangeButton onClick={() => setOpened(now)}>
        Change…<span class="offscreen"> {now.of.title}</span>
      </ChangeButton>
      {opened && <Editor opened={opened} now={now} onClose={close} />}
    </>
  );
}

function Editor({ opened, now, onClose }: { opened: Props; now: Props; onClose: () => void }) {
  const s = opened.of;
  const [rows, setRows] = useState(itemsOf(s.value).length + 1);
  const submit: Submit = async (value) => {
    // Another operator's change stops this one only if it is of the same setting.
    const { version } = JSON.stringify(now.of.value) === JSON.stringify(s.value) ? now : opened;
    const typed = s.fields ? objectsOf(s, rows, value) : value(s.key);
    await api.PATCH("/api/v1/settings", { body: { set: { [s.key]: typed }, version } });
    return `“${s.title}” is saved.`;
  };
  return (
    <Dialog title={s.fields ? s.title : s.group} onClose={onClose}>
      <Form verb="Save" submit={submit} onDone={onClose} onCancel={onClose}>
        {s.fields ? <Objects of={s} rows={rows} onAdd={() => setRows(rows + 1)} /> : <Input of={s} />}
        {s.caution && <Note tone="warn">{s.caution}</Note>}
        <small>
          Default: {linesOf(s, s.default).join(", ")} · Config key: <code>{s.key}</code>
        </small>
      </Form>
    </Dialog>
  );
}

/** Input leaves the text as it is typed, since the node parses it by the rules of the config file. */
function Input({ of: s }: { of: Setting }) {
  const items = itemsOf(s.value);
  const common = { label: s.title, name: s.key, hint: s.help, initial: items.join(", ") };
  if (s.type === "boolean") return <Field {...common} options={{ true: "On", false: "Off" }} />;
  if (s.enum) return <Field {...common} options={s.enum.map((word): [string, string] => [word, word])} />;
  if (s.key === "brand.logo") return <ImageField {...common} stored />;
  if (s.key === "brand.colour") return <ColourField {...common} />;
  if (!s.list) return <Field {...common} />;
  if (s.key.endsWith(".ladder")) {
    // Without brackets, one height also stands for all below it.
    return <Field {...common} initial={Array.isArray(s.value) ? `[${common.initial}]` : common.initial} />;
  }
  const mail = common.initial.includes("://***@") ? " You may edit a mail server's from and to." : "";
  const masked = common.initial.includes("***") ? ` A line with *** keeps its secret unless you edit it.${mail}` : "";
  return <Field {...common} rows={4} initial={items.join("\n")} hint={`${s.help} Write one a line.${masked}`} />;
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
function Objects({ of: s, rows, onAdd }: { of: Setting; rows: number; onAdd: () => void }) {
  const items = itemsOf(s.value) as Record<string, unknown>[];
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
        <button type="button" onClick={onAdd}>
          <Icon name="add" />
          Add a row
        </button>
      </div>
    </>
  );
}

/** objectsOf reads the fields of Objects, without the empty ones. */
function objectsOf(s: Setting, rows: number, value: Values) {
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
