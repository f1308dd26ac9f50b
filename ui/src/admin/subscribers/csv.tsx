import { useState } from "preact/hooks";
import {
  api,
  asError,
  body,
  ChangeButton,
  Dialog,
  download,
  Field,
  Form,
  format,
  Icon,
  Note,
  node,
  type Schema,
  toast,
} from "../ui";
import { sentence } from "./subscriber";

type Result = Schema<"SubscribersImport">;

/** Export saves all subscribers, and says so where the list shows only some. */
export function Export({ filtered }: { filtered: boolean }) {
  const [busy, setBusy] = useState(false);
  async function save() {
    if (busy) return;
    setBusy(true);
    try {
      const parts: string[] = [];
      let after: string | undefined;
      do {
        const part = await body(api.GET("/api/v1/subscribers-export", { params: { query: { after } } }));
        parts.push(part.csv);
        after = part.next;
      } while (after);
      download("subscribers.csv", parts, "text/csv");
      if (filtered) toast("The file has all subscribers, also those whom the list's filter leaves out.");
    } catch (e) {
      toast(asError(e).message, "bad");
    }
    setBusy(false);
  }
  return (
    <button type="button" aria-disabled={busy} onClick={save}>
      {filtered ? "Export all" : "Export"}
    </button>
  );
}

export function Import() {
  const [open, setOpen] = useState(false);
  return (
    <>
      <ChangeButton icon="upload" onClick={() => setOpen(true)}>
        Import…
      </ChangeButton>
      {open && <Importer onClose={() => setOpen(false)} />}
    </>
  );
}

const counts = (r: Result) =>
  `${format.count(r.added)} added, ${format.count(r.updated)} changed and ${format.count(r.unchanged)} unchanged`;

/** Importer has the file checked first, and imports it at the second click. */
function Importer({ onClose }: { onClose: () => void }) {
  const [checked, setChecked] = useState<Result>();
  const [done, setDone] = useState<Result>();
  const recheck = () => setChecked(undefined);
  if (done?.passwords) return <Passwords of={done} onClose={onClose} />;
  return (
    <Dialog title="Import subscribers" onClose={onClose}>
      <Form
        verb={checked ? "Import" : "Check the file"}
        onCancel={onClose}
        submit={async (value, data) => {
          const query = {
            dry_run: !checked,
            date_order: value("date_order"),
            time_zone: value("time_zone"),
            ignore_columns: value("ignore_columns") || undefined,
            expires: value("endless") ? "never" : undefined,
          };
          const result = await body(
            api.POST("/api/v1/subscribers-import", {
              params: { query },
              headers: { "Content-Type": "text/csv" },
              body: "",
              bodySerializer: () => data.get("file"),
            }),
          );
          if (!checked) return setChecked(result);
          if (result.passwords) return setDone(result);
          onClose();
          return `The subscribers are imported: ${counts(result)}.`;
        }}
      >
        <Field
          label="CSV file"
          name="file"
          type="file"
          accept=".csv,.tsv,.txt,text/csv"
          required
          onInput={recheck}
          hint="It needs the column “name”, and may have “password”, “expires”, “packages” and more. Customers keep the passwords that it has."
        />
        <div class="fields">
          <Field
            label="Order of dates"
            name="date_order"
            onInput={recheck}
            options={{ "": "As the file shows", dmy: "Day first (dmy)", mdy: "Month first (mdy)" }}
          />
          <Field
            label="Time zone"
            name="time_zone"
            onInput={recheck}
            initial={Intl.DateTimeFormat().resolvedOptions().timeZone}
          />
        </div>
        <Field
          label="Ignore columns"
          name="ignore_columns"
          onInput={recheck}
          hint="Their headings, with commas between them. Name only those that say nothing about who may watch."
        />
        <Field
          label="A cell without a date means that the subscription never expires"
          name="endless"
          type="checkbox"
          onInput={recheck}
        />
        <div class="stack" role="status">
          {checked && (
            <Note tone="good">
              The file can be imported: {counts(checked)}.
              {checked.generated > 0 && ` weir generates ${format.plural(checked.generated, "password")}.`}
            </Note>
          )}
          {checked && checked.opened + checked.endless > 0 && (
            <Note tone={checked.endless > 0 ? "warn" : undefined}>
              The import would open {format.plural(checked.opened, "account")}, and leave{" "}
              {format.count(checked.endless)} newly without an end.
            </Note>
          )}
          {checked && checked.suspended > 0 && (
            <Note tone="warn">The import would suspend {format.plural(checked.suspended, "subscriber")}.</Note>
          )}
          {checked?.warnings?.map((text) => (
            <Note key={text} tone="warn">
              {sentence(text)}
            </Note>
          ))}
        </div>
      </Form>
    </Dialog>
  );
}

/** Passwords cannot be closed before they are saved, since they are not shown again. */
function Passwords({ of: result, onClose }: { of: Result; onClose: () => void }) {
  const [saved, setSaved] = useState(false);
  function save() {
    const server = node.value.urls.viewers ?? "";
    const lines = result.passwords?.replace(/(?<=,)\/s\/\w+(?=\r\n)/g, (link) => server + link);
    download("passwords.csv", [lines ?? ""], "text/csv");
    setSaved(true);
  }
  return (
    <Dialog title="Save the generated passwords" onClose={saved ? onClose : undefined}>
      <p>The subscribers are imported: {counts(result)}.</p>
      <Note tone="warn">
        weir has generated {format.plural(result.generated, "password")}, which it cannot show again. Download the file
        now.
      </Note>
      {!node.value.urls.viewers && <Note>This node does not know the viewers' URL. Put it in front of the links.</Note>}
      <div class="row buttons">
        <button type="button" class={saved ? undefined : "primary"} onClick={save}>
          <Icon name="down" />
          Download passwords
        </button>
        {saved && (
          <button type="button" class="primary" onClick={onClose}>
            Done
          </button>
        )}
      </div>
    </Dialog>
  );
}
