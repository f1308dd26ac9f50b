// The dialog that adds or edits an entry of cdn.providers.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { api, CopyField, EditAction, Field, fieldError, type Values } from "../ui";
import { uses } from "../viewers/cdns";
import { type Props, reread } from "./change";
import { itemsOf, type Setting } from "./value";

export type Entry = {
  name: string;
  kind: string;
  host: string;
  key: string;
  key_id?: string;
  pull_key: string[];
  use?: string;
  countries?: string[];
  monthly_limit?: string;
  price?: string;
};

/** The API shows this for a secret, and takes it for the secret of the entry with the same name. */
const masked = "***";

export const kinds: Record<string, string> = { cloudfront: "CloudFront", bunny: "Bunny", weir: "weir's token" };

const keyHints: Record<string, string> = {
  cloudfront: "The private key in PEM form, whose public half is in the distribution's key group.",
  bunny: "The pull zone's URL token authentication key.",
  weir: "Give the same key to weir's function for Cloudflare, or to its config for nginx.",
};

export const entriesOf = (s: Setting) => itemsOf(s.value) as Entry[];

export const save = ({ of: { key }, version }: Props, entries: Entry[]) =>
  api.PATCH("/api/v1/settings", {
    body: { version, ...(entries.length ? { set: { [key]: entries } } : { unset: [key] }) },
  });

const fieldsOf = (e?: Entry) => ({
  name: e?.name,
  kind: e?.kind ?? "cloudfront",
  host: e?.host,
  key: "",
  key_id: e?.key_id,
  pull_key: "",
  former: !!e && e.pull_key.length > 1,
  use: e?.use || "overflow",
  countries: e?.countries,
  monthly_limit: e?.monthly_limit?.replace(/^0B$/, ""),
  price: e?.price,
});

/** Edit adds an entry if it is given none. */
export function Edit({ entry, ...now }: Props & { entry?: Entry }) {
  const entryIn = ({ of }: Props) => entriesOf(of).find((e) => e.name === entry?.name);
  async function put(base: Props, value: Values) {
    const all = entriesOf(base.of);
    const was = entryIn(base);
    if (entry && !was) throw new Error("Another operator has removed this CDN.");
    if (was && was.pull_key.length > 1 && value("pull_key")) {
      throw new Error("The pull key has just been replaced. A third key would drop the one that the CDN sends.");
    }
    const typed = entryOf(value, was);
    if (!was && all.some((e) => e.name === typed.name)) throw fieldError("name", "Another CDN has this name.");
    await save(base, was ? all.map((e) => (e === was ? typed : e)) : [...all, typed]);
    return `${typed.name} is saved.`;
  }
  return (
    <EditAction
      label={entry ? "Edit…" : "Add a CDN"}
      icon={entry ? undefined : "add"}
      title={entry ? `Edit ${entry.name}` : "Add a CDN"}
      verb={entry ? "Save" : "Add CDN"}
      wide
      of={now}
      read={() => reread(now.of)}
      fields={(base) => fieldsOf(entryIn(base))}
      save={({ base, value }) => put(base, value)}
    >
      {(opened) => <Fields of={entryIn(opened)} />}
    </EditAction>
  );
}

/** entryOf reads the form. The node drops the fields that are empty. */
function entryOf(value: Values, was?: Entry): Entry {
  return {
    ...was,
    name: was?.name ?? value("name"),
    kind: value("kind"),
    host: value("host"),
    key: value("key") || masked,
    key_id: value("kind") === "cloudfront" ? value("key_id") : "",
    pull_key: [value("pull_key") || masked, ...(value("former") ? [masked] : [])],
    use: value("use"),
    countries: value("countries").match(/[^\s,;]+/g) ?? [],
    monthly_limit: value("monthly_limit"),
    price: value("price"),
  };
}

const randomKey = () =>
  Array.from(crypto.getRandomValues(new Uint8Array(32)), (byte) => byte.toString(16).padStart(2, "0")).join("");

function Fields({ of: was }: { of?: Entry }) {
  const [kind, setKind] = useState(was?.kind ?? "cloudfront");
  const [newPullKey, setNewPullKey] = useState(false);
  return (
    <>
      <div class="fields">
        {!was && <Field label="Name" name="name" placeholder="main" required />}
        <Field label="Kind" name="kind" options={kinds} value={kind} onInput={setKind} />
        <Field label="Host" name="host" placeholder="cdn.example.com" required />
      </div>
      <Secret key={kind} label="Key" name="key" rows={3} stored={kind === was?.kind} random={kind === "weir"}>
        {keyHints[kind]}
      </Secret>
      {kind === "cloudfront" && (
        <Field label="Key ID" name="key_id" hint="CloudFront's ID of the public key." required />
      )}
      {was && was.pull_key.length > 1 ? (
        <p>
          The pull key is being replaced, and the CDN may send either. To replace it again, first drop the former one.
        </p>
      ) : (
        <Secret label="Pull key" name="pull_key" stored={!!was} random onChange={(text) => setNewPullKey(!!text)}>
          Have the CDN send it to the edges in the request header <code>Weir-CDN-Key</code>.
        </Secret>
      )}
      {was && (newPullKey || was.pull_key.length > 1) && (
        <Field
          label="Also accept the former pull key"
          name="former"
          type="checkbox"
          initial
          hint="Turn this off once the CDN sends the new one."
        />
      )}
      <div class="fields">
        <Field label="Use" name="use" options={uses} hint="Overflow is when the edges are nearly full." />
        <Field label="Countries" name="countries" hint="Only viewers there get it, such as US, CA." />
        <Field label="Monthly limit" name="monthly_limit" hint="The overflow ends at this size, such as 50TB." />
        <Field label="Price of a GB" name="price" hint="It gives the cost, such as 0.008." />
      </div>
    </>
  );
}

type SecretProps = {
  label: string;
  name: string;
  rows?: number;
  /** The node has one, which an empty field keeps. */
  stored: boolean;
  /** Any value will do, so the page offers one. */
  random: boolean;
  onChange?: (text: string) => void;
  children: ComponentChildren;
};

function Secret({ label, name, rows, stored, random, onChange, children }: SecretProps) {
  const [offered, setOffered] = useState(() => (random && !stored ? randomKey() : ""));
  const toggle = () => {
    const next = offered ? "" : randomKey();
    setOffered(next);
    onChange?.(next);
  };
  return (
    <div class="secret">
      {offered ? (
        <>
          <CopyField label={label} value={offered} hint={[children, " Copy it now, since it is not shown again."]} />
          <input type="hidden" name={name} value={offered} />
        </>
      ) : (
        <Field
          {...{ label, name, rows }}
          required={!stored}
          onInput={(text) => onChange?.(text.trim())}
          hint={[children, stored && " Leave it empty to keep the present one."]}
        />
      )}
      {random && (
        <button type="button" onClick={toggle}>
          {offered ? "Enter your own" : "Make a random"} {label.toLowerCase()}
        </button>
      )}
    </div>
  );
}
