import { useState } from "preact/hooks";
import { countriesIn, countryNames } from "../access/rights";
import {
  Action,
  api,
  body,
  Card,
  ChangeButton,
  Dialog,
  Failure,
  Field,
  Form,
  format,
  href,
  Icon,
  listQuery,
  type Schema,
  Table,
  toast,
  usePoll,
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
      {!p.subscribers && <Remove name={p.name} />}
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
      {edited && <Editor of={edited} onClose={() => setEdited(undefined)} />}
    </Card>
  );
}

function Remove({ name }: { name: string }) {
  async function submit() {
    await api.DELETE(route, { params: { path: { name } } });
    return `${name} is deleted.`;
  }
  return (
    <Action label="Delete…" title={`Delete ${name}`} verb="Delete package" danger submit={submit}>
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
      {open && <Editor onClose={() => setOpen(false)} />}
    </>
  );
}

const same = (a: Choice, b: Choice) => a.field === b.field && a.name.toLowerCase() === b.name.toLowerCase();

function Editor({ of: p, onClose }: { of?: Package; onClose: () => void }) {
  const [all, setAll] = useState(!!p?.all);
  const [chosen, setChosen] = useState(
    fields.flatMap((field) => (p?.[field] ?? []).map((name): Choice => ({ field, name }))),
  );
  const toggle = (c: Choice) =>
    setChosen((old) => (old.some((o) => same(o, c)) ? old.filter((o) => !same(o, c)) : [...old, c]));
  async function save(name: string, countries: string[]) {
    if (/^\.*$/.test(name)) throw new Error("Give the package a name.");
    const lists = Object.fromEntries(fields.map((f) => [f, chosen.filter((c) => c.field === f).map((c) => c.name)]));
    const request = { ...lists, all, countries, version: p?.version ?? "new" };
    const saved = await body(api.PUT(route, { params: { path: { name } }, body: request }));
    for (const text of saved.warnings ?? []) toast(sentence(text), "warn");
    return `${saved.name} is saved.`;
  }
  return (
    <Dialog title={p ? `Edit ${p.name}` : "Add a package"} wide onClose={onClose}>
      <Form
        verb={p ? "Save" : "Add package"}
        submit={(value) => save(p?.name ?? value("name"), countriesIn(value("countries")))}
        onDone={onClose}
        onCancel={onClose}
      >
        {!p && <Field label="Name" name="name" required autofocus placeholder="basic" />}
        <Field
          label="Countries"
          name="countries"
          initial={p?.countries?.join(", ")}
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
      </Form>
    </Dialog>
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
