// The dialog that brings back parts of a snapshot: choose, preview, confirm.
import { useState } from "preact/hooks";
import { api, Badge, body, ChangeButton, Dialog, Field, Form, format, Note, type Schema, type Submit } from "../ui";

type Request = Schema<"SnapshotRestore">;
type Item = Schema<"RestoredItem">;

const kinds = { subscribers: "Subscribers", packages: "Packages", channels: "Channels", settings: "Settings" };
const extents = { named: "Those that I name", missing: "All that are missing now", all: "All, as they were then" };
const laterLimits: Record<string, string> = {
  subscribers: "later suspensions and earlier expiries",
  packages: "later limits of titles and countries",
  channels: "later age ratings, rights and changes of groups",
};

const restore = (snapshot: string, request: Request) =>
  body(api.POST("/api/v1/snapshots/{snapshot}/restore", { params: { path: { snapshot } }, body: request }));

export function Restore({ of }: { of: Schema<"Snapshot"> }) {
  const [open, setOpen] = useState(false);
  return (
    <>
      <ChangeButton onClick={() => setOpen(true)}>Restore…</ChangeButton>
      {open && (
        <Dialog title={`Restore from ${format.dateTime(of.made)}`} wide onClose={() => setOpen(false)}>
          <Steps id={of.id} close={() => setOpen(false)} />
        </Dialog>
      )}
    </>
  );
}

function Steps({ id, close }: { id: string; close: () => void }) {
  const [kind, setKind] = useState("subscribers");
  const [extent, setExtent] = useState("named");
  const [names, setNames] = useState("");
  const [links, setLinks] = useState(false);
  const [former, setFormer] = useState(false);
  const [reopen, setReopen] = useState(false);
  const [preview, setPreview] = useState<Schema<"Restored">>();
  const chosen = extent === "named" ? { [kind]: names.split("\n").filter((name) => name.trim()) } : { all: [kind] };
  const asksFormer = kind === "subscribers" && extent === "named";
  const overwrite = extent === "all" || (asksFormer && former);
  const asksReopen = kind === "subscribers" ? overwrite : kind !== "settings" && extent !== "missing";
  const request: Request = {
    ...chosen,
    missing: extent === "missing",
    overwrite,
    reopen: asksReopen && reopen,
    replaced_links: links,
  };
  function chooseKind(next: string) {
    setKind(next);
    setReopen(false); // it would lift something else
  }
  if (preview) {
    const confirm: Submit = async () => {
      const done = await restore(id, request);
      return `Restored: ${format.count(done.added)} brought back, ${format.count(done.changed)} changed.`;
    };
    return (
      <Form
        key="confirm"
        verb="Restore"
        danger
        pinned
        disabled={preview.added + preview.changed === 0}
        submit={confirm}
        onDone={close}
        onCancel={() => setPreview(undefined)}
      >
        <Preview of={preview} />
      </Form>
    );
  }
  const submit = async () => setPreview(await restore(id, { ...request, dry_run: true }));
  return (
    <Form key="choose" verb="Preview" submit={submit} onCancel={close}>
      <div class="fields">
        <Field label="What" name="kind" options={kinds} value={kind} onInput={chooseKind} />
        <Field label="Which" name="extent" options={extents} value={extent} onInput={setExtent} />
      </div>
      {extent === "named" && (
        <Field
          label={kind === "settings" ? "Keys" : "Names"}
          name={kind}
          rows={4}
          required
          value={names}
          onInput={setNames}
          hint="Write one on each line."
        />
      )}
      {asksFormer && (
        <Field
          type="checkbox"
          label="Give them their former values"
          name="overwrite"
          value={former}
          onInput={(on) => setFormer(!!on)}
          hint="That undoes renewals. Otherwise only deleted subscribers return, as they were last."
        />
      )}
      {asksReopen && (
        <Field
          type="checkbox"
          label={`Also lift ${laterLimits[kind]}`}
          name="reopen"
          value={reopen}
          onInput={(on) => setReopen(!!on)}
        />
      )}
      {kind === "subscribers" && (
        <Field
          type="checkbox"
          label="Also restore passwords and links that were replaced since"
          name="replaced_links"
          value={links}
          onInput={(on) => setLinks(!!on)}
          hint="Leave this off if one was replaced because it had leaked."
        />
      )}
    </Form>
  );
}

function Preview({ of }: { of: Schema<"Restored"> }) {
  const sum = `This brings back ${format.count(of.added)}, changes ${format.count(of.changed)} and keeps ${format.count(of.kept)}.`;
  return (
    <>
      <p>
        {of.added + of.changed > 0
          ? `${sum} weir first saves the present state as another snapshot.`
          : "There is nothing to restore: all that you have chosen stays as it is."}
      </p>
      {of.notes?.map((text) => (
        <Note key={text} tone="warn">
          {format.capital(text)}.
        </Note>
      ))}
      <ul class="lines">
        {of.items.map((item) => (
          <Change key={`${item.kind} ${item.name}`} of={item} />
        ))}
      </ul>
      {of.unlisted > 0 && <p class="dim">{format.count(of.unlisted)} more are not listed.</p>}
    </>
  );
}

const actions = { add: ["good", "returns"], change: ["warn", "changes"], keep: ["dim", "stays"] } as const;

function Change({ of }: { of: Item }) {
  const [tone, word] = actions[of.action];
  return (
    <li>
      <div>
        <div class="row">
          <strong>
            {format.capital(of.kind)} <bdi>{of.name}</bdi>
          </strong>
          <Badge tone={tone}>{word}</Badge>
        </div>
        {of.differences.map((d) => (
          <div key={d.field}>
            <span class="dim">{d.field || "value"}: </span>
            {of.action === "change" && `${d.now || "none"} → `}
            {d.other || "none"}
          </div>
        ))}
        {of.notes?.map((text) => (
          <div key={text} class="warn">
            {format.capital(text)}
          </div>
        ))}
      </div>
    </li>
  );
}
