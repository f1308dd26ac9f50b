import { useState } from "preact/hooks";
import { countriesIn, countryEffects, countryNames } from "../access/rights";
import {
  Action,
  api,
  body,
  Card,
  ChangeButton,
  Dialog,
  type Edit,
  Editor,
  Failure,
  Field,
  format,
  href,
  Icon,
  linesIn,
  listQuery,
  type Schema,
  Table,
  toast,
  usePoll,
  type Values,
} from "../ui";
import { sentence } from "./subscriber";

type Package = Schema<"Package">;
type Choice = Schema<"PackageChoice">;

const route = "/api/v1/packages/{name}";
const kinds = { groups: "group", channels: "channel", series: "series", videos: "video" } as const;
const fields = Object.keys(kinds) as Choice["field"][];

function contents(p: Package) {
  const counts = fields.flatMap((f) => (p[f]?.length ? [format.plural(p[f].length, kinds[f], f)] : []));
  const what = p.all ? "All channels and videos" : counts.join(", ") || "Nothing";
  return p.countries ? `${what}, only in ${countryNames(p.countries)}` : what;
}

export function PackageList() {
  const query = listQuery();
  const { data, error } = usePoll(
    (signal) => api.GET("/api/v1/packages", { params: { query }, signal }),
    [query],
    15_000,
  );
  const [edited, setEdited] = useState<Package>();
  const actions = (p: Package) => (
    <div class="row">
      <ChangeButton icon="edit" onClick={() => setEdited(p)}>
        Edit
      </ChangeButton>
      {!p.subscribers && <Remove of={p} />}
    </div>
  );
  return (
    <Card>
      <Table
        label="packages"
        rows={data?.packages}
        total={data?.total}
        error={error}
        id={(p) => p.name}
        search={!!query.q || (data?.total ?? 0) > 10}
        columns={[
          { title: "Name", kind: "title", cell: (p) => p.name },
          { title: "Contains", kind: "text", cell: contents },
          {
            title: "Subscribers",
            cell: (p) => (
              <a href={href(["subscribers"], { package: p.name })}>{format.plural(p.subscribers, "subscriber")}</a>
            ),
          },
          {
            title: "Actions",
            kind: "actions",
            cell: (p) => (p.version ? actions(p) : <span class="dim">Built in</span>),
          },
        ]}
      />
      {edited && <PackageEditor of={edited} onClose={() => setEdited(undefined)} />}
    </Card>
  );
}

function Remove({ of: { name, version } }: { of: Package }) {
  async function submit(value: Values) {
    await api.DELETE(route, { params: { path: { name }, query: { version: value("version") } } });
    return `${name} is deleted.`;
  }
  return (
    <Action label="Delete…" title={`Delete ${name}`} verb="Delete package" danger version={version} submit={submit}>
      <p>No subscriber has this package. Its channels and videos stay.</p>
    </Action>
  );
}

export function AddPackage() {
  const [open, setOpen] = useState(false);
  return (
    <>
      <ChangeButton icon="add" kind="primary" onClick={() => setOpen(true)}>
        Add a package
      </ChangeButton>
      {open && <PackageEditor onClose={() => setOpen(false)} />}
    </>
  );
}

const same = (a: Choice, b: Choice) => a.field === b.field && a.name.toLowerCase() === b.name.toLowerCase();

const blank: Package = { name: "", subscribers: 0, version: "new" };

const fieldsOf = (p: Package) => ({
  name: p.name,
  countries: p.countries,
  all: p.all,
  ...Object.fromEntries(fields.map((f) => [f, p[f]?.join("\n")])),
});

function effectsOf(edit: Edit<Package>) {
  const { base, value, flag } = edit;
  if (!base.subscribers) return [];
  const whom = format.plural(base.subscribers, "subscriber");
  const lost = fields.flatMap((f) => {
    const kept = new Set(linesIn(value(f)));
    return base[f]?.filter((name) => !kept.has(name)) ?? [];
  });
  const names = lost.length > 10 ? `${lost.slice(0, 10).join(", ")} and ${lost.length - 10} more` : lost.join(", ");
  return [
    ...countryEffects(edit),
    flag("all") && `This opens all channels and videos to ${whom}.`,
    flag("all") === false && `This leaves ${whom} only what is in the package.`,
    !value("all") && lost.length > 0 && `This takes ${names} from ${whom}.`,
  ];
}

async function save({ base, value }: Edit<Package>) {
  const name = value("name");
  if (/^\.*$/.test(name)) throw new Error("Give the package a name.");
  const lists = Object.fromEntries(fields.map((f) => [f, linesIn(value(f))]));
  const request = { ...lists, all: !!value("all"), countries: countriesIn(value("countries")), version: base.version };
  const saved = await body(api.PUT(route, { params: { path: { name } }, body: request }));
  for (const text of saved.warnings ?? []) toast(sentence(text), "warn");
  return `${saved.name} is saved.`;
}

function PackageEditor({ of: p, onClose }: { of?: Package; onClose: () => void }) {
  return (
    <Dialog title={p ? `Edit ${p.name}` : "Add a package"} wide onClose={onClose}>
      <Editor
        verb={p ? "Save" : "Add package"}
        of={p ?? blank}
        read={p && (() => body(api.GET(route, { params: { path: { name: p.name } } })))}
        fields={fieldsOf}
        labels={Object.fromEntries(fields.map((f) => [f, format.capital(f)]))}
        effects={effectsOf}
        save={save}
        onDone={onClose}
        onCancel={onClose}
      >
        <Fields of={p} />
      </Editor>
    </Dialog>
  );
}

function Fields({ of: p }: { of?: Package }) {
  const [all, setAll] = useState(!!p?.all);
  const [chosen, setChosen] = useState(
    fields.flatMap((field) => (p?.[field] ?? []).map((name): Choice => ({ field, name }))),
  );
  const toggle = (c: Choice) =>
    setChosen((old) => (old.some((o) => same(o, c)) ? old.filter((o) => !same(o, c)) : [...old, c]));
  const namesOf = (field: string) => chosen.flatMap((c) => (c.field === field ? c.name : []));
  return (
    <>
      {!p && <Field label="Name" name="name" required autofocus placeholder="basic" />}
      <Field
        label="Countries"
        name="countries"
        placeholder="Everywhere"
        hint="The package holds only in these. Give their codes of two letters, such as DE, AT, CH."
      />
      <Field label="All channels and videos" name="all" type="checkbox" value={all} onInput={(on) => setAll(!!on)} />
      {!all && (
        <div class="columns package-editor">
          <Picker chosen={chosen} toggle={toggle} />
          <div class="field">
            <strong>In the package</strong>
            {!chosen.length && <p class="dim">Nothing is chosen yet.</p>}
            <ul class="lines package-choices">
              {chosen.map((c) => (
                <li key={`${c.field} ${c.name}`}>
                  <span>{c.title || c.name}</span>
                  <span class="dim">{kinds[c.field]}</span>
                  <button type="button" class="quiet" aria-label={`Take out ${c.name}`} onClick={() => toggle(c)}>
                    <Icon name="close" />
                  </button>
                </li>
              ))}
            </ul>
          </div>
        </div>
      )}
      {fields.map((f) => (
        <input key={f} type="hidden" name={f} value={namesOf(f).join("\n")} />
      ))}
    </>
  );
}

function Picker({ chosen, toggle }: { chosen: Choice[]; toggle: (c: Choice) => void }) {
  const [q, setQ] = useState("");
  const query = { q, limit: 100 };
  const { data, error } = usePoll(
    (signal) => api.GET("/api/v1/package-choices", { params: { query }, signal }),
    [q],
    0,
  );
  return (
    // biome-ignore lint/a11y/noStaticElementInteractions: Enter in the search must not save the package.
    <div class="field" onKeyDown={(e) => e.key === "Enter" && e.preventDefault()}>
      <Field label="Search groups, channels, series and videos" name="q" onInput={setQ} />
      <Failure error={error} />
      {data?.total === 0 && <p class="dim">{q ? "Nothing matches." : "There are no channels or videos yet."}</p>}
      <ul class="lines package-choices">
        {data?.choices.map((c) => (
          <li key={`${c.field} ${c.name}`}>
            <label class="check">
              <input type="checkbox" checked={chosen.some((o) => same(o, c))} onInput={() => toggle(c)} />
              {c.title || c.name}
            </label>
            <span class="dim">{kinds[c.field]}</span>
          </li>
        ))}
      </ul>
      {data && data.total > query.limit && (
        <small>Search to find the other {format.count(data.total - query.limit)}.</small>
      )}
    </div>
  );
}
