import { type ComponentChildren, createContext, type RefObject } from "preact";
import { useContext, useEffect, useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Icon } from "../../design/icons";
import { ApiError, asError } from "./api";
import { Note } from "./layout";
import { toast } from "./toast";
import { forms, saves } from "./unsaved";

/** Values has the trimmed text of a form's field by its name: "" if it is empty or missing, or a box is not checked. */
export type Values = (name: string) => string;

/** Boxes that share a name give their values in sorted lines. */
export const valuesOf =
  (data: FormData): Values =>
  (name) =>
    data.getAll(name).map(String).sort().join("\n").trim();

/** Submit sends a form. A text that it returns becomes a toast, and the form shows what it throws. */
export type Submit = (value: Values, data: FormData) => Promise<unknown>;

type Refusal = { top: string[]; fields: Map<string, string> };

const FieldErrors = createContext(new Map<string, string>());

/** Shown has the texts that the fields of an Editor start with, by their names. */
export const Shown = createContext<Record<string, string>>({});

/** An Explained error is one that the form's children show. */
export class Explained extends Error {}

/** isRepeated is true for the second click of a double click, which must not start a second change. */
export const isRepeated = (click: MouseEvent) => click.detail > 1;

/** refusalOf puts each error at the field with the longest name that starts its path: input[1].url goes to input. */
function refusalOf(error: Error, names: string[]): Refusal {
  if (error instanceof Explained) return { top: [], fields: new Map() };
  if (!(error instanceof ApiError) || !error.fields.length) {
    const changed = error instanceof ApiError && error.reason === "changed";
    const advice =
      "Nothing was saved, because this was changed elsewhere after you opened it. Cancel, and look at it again.";
    return { top: [changed ? advice : error.message], fields: new Map() };
  }
  const refusal: Refusal = { top: [], fields: new Map() };
  for (const { field, error: text } of error.fields) {
    const within = (name: string) => field === name || field.startsWith(`${name}.`) || field.startsWith(`${name}[`);
    const [name] = names.filter(within).sort((a, b) => b.length - a.length);
    if (name && !refusal.fields.has(name)) refusal.fields.set(name, name === field ? text : `${field}: ${text}`);
    else refusal.top.push(`${field}: ${text}`);
  }
  return refusal;
}

export type FormProps = {
  submit: Submit;
  /** The text of its button. */
  verb: string;
  danger?: boolean;
  /** Its buttons stay on the screen, however long it is. */
  pinned?: boolean;
  /** It shows its fields, but has no button and takes no input. */
  disabled?: boolean;
  /** Whether leaving the view would lose something. By default any input since the last save counts. */
  isEdited?: () => boolean;
  element?: RefObject<HTMLFormElement | null>;
  onDone?: () => void;
  onCancel?: () => void;
  children?: ComponentChildren;
};

/** Form keeps what was typed when the node refuses it, and shows the errors at their fields. */
export function Form(props: FormProps) {
  const { submit, verb, danger, pinned, disabled, onDone, onCancel, children } = props;
  const own = useRef<HTMLFormElement>(null);
  const form = props.element ?? own;
  const [busy, setBusy] = useState(false);
  const [edited, setEdited] = useState(false);
  const [refusal, setRefusal] = useState<Refusal>();
  const isEdited = props.isEdited ?? (() => edited);
  useLayoutEffect(() => {
    const element = form.current;
    if (!element) return;
    forms.set(element, isEdited);
    return () => void forms.delete(element);
  }, [isEdited, form]);
  // Not a layout effect: fields that get their errors by context are rendered after the form.
  useEffect(() => {
    const first = refusal && form.current?.querySelector<HTMLElement>("[role=alert], [aria-invalid=true]");
    if (!first) return;
    for (const field of form.current?.querySelectorAll("[aria-invalid=true]") ?? []) reveal(field);
    first.focus();
    first.scrollIntoView({ block: "center" });
  }, [refusal, form]);

  async function send(element: HTMLFormElement) {
    const data = new FormData(element);
    setBusy(true);
    try {
      const done = await submit(valuesOf(data), data);
      if (typeof done === "string") toast(done);
      setRefusal(undefined);
      setEdited(false);
      onDone?.();
    } catch (e) {
      const names = [...element.querySelectorAll(".field [name]")].map((f) => f.getAttribute("name") ?? "");
      if (element.isConnected) setRefusal(refusalOf(asError(e), names));
      else toast(asError(e).message, "bad");
    }
    setBusy(false);
  }

  return (
    <form
      ref={form}
      class="stack"
      onInput={() => setEdited(true)}
      onInvalidCapture={(e) => e.target instanceof Element && reveal(e.target)}
      onSubmit={(e) => {
        e.preventDefault();
        if (busy) return;
        const saving: Promise<void> = send(e.currentTarget).finally(() => saves.delete(saving));
        saves.add(saving);
      }}
    >
      {refusal?.top.map((text) => (
        <Note key={text} tone="bad">
          {text}
        </Note>
      ))}
      <fieldset class="stack" disabled={disabled}>
        <FieldErrors.Provider value={refusal?.fields ?? new Map()}>{children}</FieldErrors.Provider>
      </fieldset>
      <div class={pinned && !disabled ? "row buttons pinned" : "row buttons"}>
        {onCancel && (
          <button type="button" onClick={onCancel}>
            Cancel
          </button>
        )}
        {!disabled && (
          <button
            type="submit"
            class={danger ? "danger" : "primary"}
            aria-disabled={busy}
            onClick={(e) => isRepeated(e) && e.preventDefault()}
          >
            {verb}
          </button>
        )}
      </div>
    </form>
  );
}

function reveal(field: Element) {
  for (let e = field.closest("details"); e; e = e.parentElement?.closest("details") ?? null) e.open = true;
}

type FieldProps = {
  label: string;
  /** Its name in the form's values, which should be its path in the API's errors. */
  name: string;
  hint?: ComponentChildren;
  /** It is a select of these values, with their titles. Pairs keep the order of values that are numbers. */
  options?: Record<string, string> | [string, string][];
  /** It is a textarea of this height. */
  rows?: number;
  type?: "text" | "password" | "number" | "url" | "checkbox" | "file" | "date" | "time" | "datetime-local";
  /** What it starts with. A poll that changes this does not overwrite what was typed. */
  initial?: string | number | boolean;
  /** What it shows, where the view keeps the value and changes it in onInput. */
  value?: string | boolean;
  /** It receives the text, or "on" and "" from a checkbox. */
  onInput?: (value: string, files: File[]) => void;
  suggestions?: string[];
  required?: boolean;
  disabled?: boolean;
  autofocus?: boolean;
  multiple?: boolean;
  /** A field for files takes a folder. */
  webkitdirectory?: boolean;
  /** It lets a password manager fill the field in. */
  autocomplete?: "username" | "current-password" | "new-password";
  placeholder?: string;
  accept?: string;
  min?: number | string;
  max?: number | string;
  step?: number | "any";
};

/** Field is a labelled input, checkbox, select or textarea. */
export function Field({ label, hint, options, rows, type, initial, value, onInput, suggestions, ...rest }: FieldProps) {
  const id = useId();
  const error = useContext(FieldErrors).get(rest.name);
  const edited = useContext(Shown)[rest.name];
  const [typed, setTyped] = useState(initial ?? edited);
  // Browsers follow autofocus only while a page loads.
  useEffect(() => {
    if (rest.autofocus) document.getElementById(id)?.focus();
  }, [id, rest.autofocus]);
  const shown = value ?? typed;
  const text = String(shown ?? "");
  const common = {
    ...rest,
    id,
    "aria-invalid": !!error,
    "aria-describedby": `${id}-about`,
    onInput({ currentTarget: e }: { currentTarget: HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement }) {
      const input = e instanceof HTMLInputElement ? e : undefined;
      const now = type === "checkbox" && !input?.checked ? "" : e.value;
      setTyped(now);
      onInput?.(now, [...(input?.files ?? [])]);
    },
  };
  const plain = { autocomplete: rest.autocomplete ?? "off", autocapitalize: "off", spellcheck: false } as const;
  let control = (
    <input {...common} {...plain} {...({ type, list: suggestions && `${id}-list` } as object)} value={text} />
  );
  if (type === "file") control = <input {...common} type="file" />;
  if (rows) control = <textarea {...common} {...plain} rows={rows} value={text} />;
  if (options) {
    control = (
      <select {...common}>
        {(Array.isArray(options) ? options : Object.entries(options)).map(([key, title]) => (
          <option key={key} value={key} selected={key === text}>
            {title}
          </option>
        ))}
      </select>
    );
  }
  return (
    <div class="field">
      <label for={id} class={type === "checkbox" ? "check" : undefined}>
        {type === "checkbox" && <input {...common} type="checkbox" checked={!!shown} />}
        {label}
      </label>
      {type !== "checkbox" && control}
      {suggestions && (
        <datalist id={`${id}-list`}>
          {suggestions.map((s) => (
            <option key={s} value={s} />
          ))}
        </datalist>
      )}
      {(error || hint) && (
        <small id={`${id}-about`} class={error && "bad"}>
          {error || hint}
        </small>
      )}
    </div>
  );
}

/** CopyField shows a text, such as a URL, with a button that copies it. `open` links to it, and `rows` wraps it. */
export function CopyField(props: {
  label: string;
  value: string;
  hint?: ComponentChildren;
  open?: boolean;
  rows?: number;
}) {
  const id = useId();
  const input = useRef<HTMLInputElement & HTMLTextAreaElement>(null);
  const common = {
    id,
    ref: input,
    class: "copy",
    readOnly: true,
    value: props.value,
    onFocus: () => input.current?.select(),
  };
  const [copied, setCopied] = useState(false);
  async function copy(button: HTMLElement) {
    input.current?.select();
    // Browsers have navigator.clipboard only on HTTPS and localhost.
    const done = await Promise.resolve()
      .then(() => navigator.clipboard.writeText(props.value))
      .then(
        () => true,
        () => document.execCommand("copy"),
      );
    if (!done) return toast("The browser refuses to copy. The text is selected: copy it by keyboard.", "warn");
    button.focus();
    setCopied(true);
    setTimeout(() => setCopied(false), 2000);
  }
  return (
    <div class="field">
      <label for={id}>{props.label}</label>
      <div class="row">
        {props.rows ? <textarea {...common} rows={props.rows} /> : <input {...common} />}
        <button type="button" aria-live="polite" onClick={(e) => copy(e.currentTarget)}>
          <Icon name={copied ? "check" : "copy"} />
          {copied ? "Copied" : "Copy"}
          <span class="offscreen"> {props.label}</span>
        </button>
        {props.open && /^https?:/.test(props.value) && (
          <a class="button" href={props.value} target="_blank" rel="noreferrer" aria-label={`Open ${props.label}`}>
            <Icon name="open" />
          </a>
        )}
      </div>
      {props.hint && <small>{props.hint}</small>}
    </div>
  );
}
