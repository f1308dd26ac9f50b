// Where a channel or a video may be watched, and whether it is free to all.
import { api, body, Card, type Edit, EditAction, Facts, Field, Loaded, Note, type Schema, toast, usePoll } from "../ui";
import { sentence } from "./parts";

type Rights = Schema<"Rights">;

/** Returns the codes in a field for countries. */
export const countriesIn = (text: string) => text.split(/[\s,;]+/).filter(Boolean);

/** Returns the names of countries, for their codes. */
export function countryNames(codes: string[]) {
  const names = new Intl.DisplayNames("en", { type: "region" });
  return codes.map((code) => names.of(code)).join(", ");
}

function countriesOf(r: Rights) {
  if (!r.limited) return "Everywhere";
  const names = countryNames(r.countries) || "Nowhere";
  return r.from ? `${names}, since it has the media of ${r.from.join(", ")}` : names;
}

/** countryEffects says where an edit of the field countries opens and closes something. */
export function countryEffects<T>({ was, value }: Edit<T>) {
  const codes = (text: string) => countriesIn(text.toUpperCase()).filter((code) => code !== "ALL");
  const [before, after] = [codes(was("countries")), codes(value("countries"))];
  const closed = before.filter((code) => !after.includes(code));
  if (!after.length) return [before.length > 0 && `It is no longer limited to ${before.join(", ")}.`];
  if (!before.length) return [`Viewers outside ${after.join(", ")} lose it.`];
  return [closed.length > 0 && `Viewers in ${closed.join(", ")} lose it.`];
}

const effects = (edit: Edit<Rights>) => [
  ...countryEffects(edit),
  edit.flag("free") && "Anybody can then watch it, without paying.",
];

export function RightsCard({ kind, name }: Pick<Rights, "kind" | "name">) {
  // Both kinds have the same operations.
  const path = `/api/v1/rights/${kind}/{name}` as "/api/v1/rights/videos/{name}";
  const params = { path: { name } };
  const poll = usePoll((signal) => api.GET(path, { params, signal }), [path, name], 5000);
  const r = poll.data;
  async function save({ base: { version }, value }: Edit<Rights>) {
    const setting = { countries: countriesIn(value("countries")), free: !!value("free"), version };
    const isDefault = !setting.free && setting.countries.length === 0;
    const request = isDefault
      ? api.DELETE(path, { params: { ...params, query: { version } } })
      : api.PUT(path, { params, body: setting });
    for (const text of (await body(request)).warnings ?? []) toast(sentence(text), "warn");
    return "The rights are saved.";
  }
  const change = r && r.source !== "file" && (
    <EditAction
      label="Change rights…"
      title="Change the rights"
      of={r}
      read={() => body(api.GET(path, { params }))}
      fields={(r) => ({ countries: r.own, free: r.free })}
      effects={effects}
      save={save}
    >
      <Field
        label="Countries"
        name="countries"
        required={r.unreadable}
        placeholder="DE, AT, CH"
        hint="Their codes of two letters. Without any, only the titles whose media it has can limit it. With “all”, it plays everywhere."
      />
      <Field label="Free to all" name="free" type="checkbox" hint="Viewers need neither a link nor a subscription." />
    </EditAction>
  );
  return (
    <Card title="Rights" actions={change}>
      <Loaded of={poll}>
        {(r) => (
          <>
            {r.source === "file" && <Note>The config file sets them.</Note>}
            {r.warnings?.map((text) => (
              <Note key={text} tone="warn">
                {sentence(text)}
              </Note>
            ))}
            <Facts of={{ Countries: countriesOf(r), "Free to all": r.free ? "Yes" : "No" }} />
          </>
        )}
      </Loaded>
    </Card>
  );
}
