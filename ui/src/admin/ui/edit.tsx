// The form for something that exists. It saves the fields that were touched, with the version that it showed. If that is
// outdated, it saves them on top of the other operator's change, unless both have changed one field.
import "./edit.css";
import { type ComponentChildren, Fragment } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { ApiError, changes } from "./api";
import { type ActionProps, Opener } from "./dialog";
import { Explained, Form, type FormProps, Shown, type Values, valuesOf } from "./form";
import { Note } from "./layout";
import { itemsIn, listText } from "./lists";

type Texts = Record<string, string>;

/** An Edit is what the operator wants of a record. */
export type Edit<T> = {
  /** The record that it applies to. The request has its version. */
  base: T;
  /** The names of the fields that were touched. */
  touched: string[];
  /** What a field has in that record. */
  was: Values;
  /** What it is to have, for a request that replaces the whole record. */
  value: Values;
  /** These return undefined for a field that was not touched, for a request that leaves those out. */
  text: (name: string) => string | undefined;
  number: (name: string) => number | undefined;
  flag: (name: string) => boolean | undefined;
  list: (name: string) => string[] | undefined;
  data: FormData;
};

type Editing<T> = {
  /** The record as it was last polled. A form outside a dialog follows it until it is touched. */
  of: T;
  /** It gets the record anew. One that is being added has none. */
  read?: () => Promise<T>;
  /** What each field shows for a record, by its name. A Field without `initial` starts with that. */
  fields: (record: T) => Record<string, unknown>;
  /** The texts of those of them that are spread over several controls. */
  composed?: (value: Values, data: FormData) => Texts;
  /** The labels of those, and of hidden inputs. */
  labels?: Texts;
  /** Sentences on what the edit would delete, shorten or open. They are shown while the operator types. */
  effects?: (edit: Edit<T>) => (string | false | undefined)[];
  /** It sends the edit, perhaps several times. A text that it returns becomes a toast. */
  save: (edit: Edit<T>) => Promise<unknown>;
  children: ComponentChildren | ((record: T) => ComponentChildren);
};

type Clash = { name: string; label: string; theirs: string; mine: string };
type Choice = "mine" | "theirs";

const maxAttempts = 4;

const isOutdated = (e: unknown) => e instanceof ApiError && e.reason === "changed";

function textOf(value: unknown) {
  if (typeof value === "boolean") return value ? "on" : "";
  return Array.isArray(value) ? listText(value) : String(value ?? "").trim();
}

type Control = HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement;

const controlOf = (form: HTMLFormElement, name: string) =>
  form.querySelector<Control>(`[name="${CSS.escape(name)}"]:not(button, :disabled)`);

/** asShownBy returns a text as a control has it. A field of one line drops line breaks, for example. */
function asShownBy(control: Control, text: string) {
  const probe = control.cloneNode(true) as Control;
  probe.value = text;
  return probe.value.trim();
}

export function Editor<T>(props: Editing<T> & Omit<FormProps, "submit" | "children">) {
  const { of, read, fields, composed, labels, effects, save, children, ...rest } = props;
  const textsOf = (record: T): Texts =>
    Object.fromEntries(Object.entries(fields(record)).map(([name, value]) => [name, textOf(value)]));
  const form = useRef<HTMLFormElement>(null);
  // The fields were made from `loaded`, and count as touched where they differ from `shown`.
  const [draft, setDraft] = useState(() => ({ loaded: of, loads: 0, base: of, shown: textsOf(of) }));
  const [conflict, setConflict] = useState<{ latest: T; clashes: Clash[] }>();
  const [notes, setNotes] = useState<string[]>([]);
  const choice = useRef<Choice>(undefined);
  const focused = useRef<string | null>(null);

  /** typed returns the fields that were touched. */
  function typed(): Texts {
    const element = form.current;
    if (!element || rest.disabled) return {};
    const data = new FormData(element);
    const value = valuesOf(data);
    const own = composed?.(value, data) ?? {};
    const touched = Object.entries(draft.shown).flatMap(([name, shown]) => {
      const control = controlOf(element, name);
      const text = own[name] ?? (control ? value(name) : shown);
      const same = text === shown || (!(name in own) && control && text === asShownBy(control, shown));
      return same ? [] : [[name, text]];
    });
    return Object.fromEntries(touched);
  }
  const isEdited = () => Object.keys(typed()).length > 0;

  function editOf(base: T, mine: Texts, data: FormData): Edit<T> {
    const theirs = textsOf(base);
    const as =
      <V,>(parse: (text: string) => V) =>
      (name: string) =>
        mine[name] === undefined ? undefined : parse(mine[name]);
    return {
      base,
      data,
      touched: Object.keys(mine),
      was: (name) => theirs[name] ?? "",
      value: (name) => mine[name] ?? theirs[name] ?? valuesOf(data)(name),
      text: as(String),
      number: as(Number),
      flag: as(Boolean),
      list: as(itemsIn),
    };
  }

  function clashOf(name: string, theirs: string, mine: string): Clash {
    const control = form.current && controlOf(form.current, name);
    const isBox = control?.type === "checkbox" && control.value === "on";
    const options = control instanceof HTMLSelectElement ? [...control.options] : [];
    const show = (text: string) => (isBox ? text || "off" : (options.find((o) => o.value === text)?.text ?? text));
    const label = labels?.[name] ?? control?.labels?.[0]?.textContent ?? name;
    return { name, label, theirs: show(theirs), mine: show(mine) };
  }

  async function submit(_: Values, data: FormData) {
    const all = typed();
    const mine = { ...all };
    const seen = { ...draft.shown };
    let base = conflict?.latest ?? draft.base;
    for (const { name } of conflict?.clashes ?? []) {
      if (choice.current === "mine") seen[name] = textsOf(base)[name] ?? "";
      if (choice.current === "theirs") delete mine[name];
    }
    for (let attempt = 1; ; attempt++) {
      const theirs = base === draft.base ? seen : textsOf(base);
      const clashing = (own: Texts, known: Texts) =>
        Object.entries(own).filter(([name, text]) => theirs[name] !== known[name] && theirs[name] !== text);
      if (clashing(mine, seen).length) {
        const clashes = clashing(all, draft.shown).map(([name, text]) => clashOf(name, theirs[name] ?? "", text));
        setConflict({ latest: base, clashes });
        throw new Explained("Nothing was saved, because another operator has changed this.");
      }
      try {
        const isNeedless = conflict && !Object.keys(mine).length;
        const done = isNeedless ? "Their change stays." : await save(editOf(base, mine, data));
        setDraft((old) => ({ ...old, base, shown: { ...old.shown, ...all } }));
        setConflict(undefined);
        setNotes([]);
        changes.value++; // the poll then brings what the node has made of it
        return done;
      } catch (e) {
        if (!read || !isOutdated(e) || attempt === maxAttempts) throw e;
        base = await read();
      }
    }
  }

  function choose(chosen: Choice) {
    choice.current = chosen;
    form.current?.requestSubmit();
    choice.current = undefined;
  }

  // biome-ignore lint/correctness/useExhaustiveDependencies: only a new response of the poll is news.
  useEffect(() => {
    if (rest.onDone || !read || isEdited()) return;
    const shown = textsOf(of);
    setConflict(undefined);
    if (JSON.stringify(shown) === JSON.stringify(draft.shown)) return setDraft({ ...draft, base: of });
    const active = document.activeElement;
    focused.current = active && form.current?.contains(active) ? active.getAttribute("name") : null;
    setDraft({ loaded: of, loads: draft.loads + 1, base: of, shown });
  }, [of]);
  // biome-ignore lint/correctness/useExhaustiveDependencies: each load replaces the field that had the focus.
  useLayoutEffect(() => {
    if (form.current && focused.current) controlOf(form.current, focused.current)?.focus({ preventScroll: true });
  }, [draft.loads]);
  useLayoutEffect(() => {
    const element = form.current;
    if (!element || !effects) return;
    const list = () => effects(editOf(draft.base, typed(), new FormData(element))).flatMap((text) => text || []);
    const later = () => setTimeout(() => element.isConnected && setNotes(list())); // a view may fill a hidden input first
    const listening = new AbortController();
    for (const type of ["input", "click"]) element.addEventListener(type, later, { signal: listening.signal });
    return () => listening.abort();
  });

  return (
    <Form {...rest} element={form} submit={submit} isEdited={isEdited}>
      {conflict && <Conflict clashes={conflict.clashes} choose={choose} />}
      <Shown.Provider value={draft.shown}>
        <Fragment key={draft.loads}>{typeof children === "function" ? children(draft.loaded) : children}</Fragment>
      </Shown.Provider>
      {notes.map((text) => (
        <Note key={text} tone="warn">
          <span role="status">{text}</span>
        </Note>
      ))}
    </Form>
  );
}

/** apart returns a text, but of a long list only the lines that the other one lacks. */
function apart(text: string, other: string) {
  const lines = text.split("\n");
  if (lines.length <= 12) return text || <span class="dim">empty</span>;
  const known = new Set(other.split("\n"));
  const own = lines.filter((line) => !known.has(line));
  return [...own.slice(0, 12), `… of ${lines.length} lines`].join("\n");
}

function Conflict({ clashes, choose }: { clashes: Clash[]; choose: (choice: Choice) => void }) {
  return (
    <Note tone="bad">
      <div class="stack">
        Nothing was saved, because another operator has changed this since you opened it. You choose only for the fields
        below. All other changes hold, yours and theirs.
        <table class="conflict">
          <thead>
            <tr>
              <th>Field</th>
              <th>Theirs</th>
              <th>Yours</th>
            </tr>
          </thead>
          <tbody>
            {clashes.map(({ name, label, theirs, mine }) => (
              <tr key={name}>
                <th scope="row">{label}</th>
                <td>{apart(theirs, mine)}</td>
                <td>{apart(mine, theirs)}</td>
              </tr>
            ))}
          </tbody>
        </table>
        <div class="row">
          <button type="button" onClick={() => choose("theirs")}>
            Keep theirs
          </button>
          <button type="button" onClick={() => choose("mine")}>
            Save mine
          </button>
        </div>
      </div>
    </Note>
  );
}

/** EditAction is a button with `label` that opens a dialog with an Editor. */
export function EditAction<T>(props: Editing<T> & ActionProps & { verb?: string }) {
  const { label, title, icon, kind, disabled, wide, verb = "Save", ...editing } = props;
  return (
    <Opener {...{ label, title, icon, kind, disabled, wide }}>
      {(close) => <Editor {...editing} verb={verb} onDone={close} onCancel={close} />}
    </Opener>
  );
}
