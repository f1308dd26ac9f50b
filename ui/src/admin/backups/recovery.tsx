// The recovery key that copies of snapshots are encrypted to: it is shown, stored and confirmed, or replaced.
import { useState } from "preact/hooks";
import { api, body, Card, ChangeButton, CopyField, Dialog, download, Form, type Schema } from "../ui";

type Key = Schema<"RecoveryKey">;

export function Recovery({ of }: { of: Schema<"Recovery"> }) {
  const [key, setKey] = useState<Key>();
  if (!of.encrypt) {
    return (
      <Card title="Recovery key">
        <p>
          Copies are not encrypted, because <code>backups.encrypt</code> is off.
        </p>
      </Card>
    );
  }
  const show = async () => setKey(await body(api.POST("/api/v1/recovery-key", { body: { new: !!of.id } })));
  const action = <ChangeButton onClick={show}>{of.id ? "Replace the key…" : "Show the key…"}</ChangeButton>;
  return (
    <Card title="Recovery key" actions={action}>
      {of.id ? (
        <p>
          Copies are encrypted to the key <code>{of.id}</code>, which you have stored. weir keeps only its public half.
        </p>
      ) : (
        <p>Copies are encrypted. Store their key off this machine, since none can be restored without it.</p>
      )}
      {key && <Store shown={key} close={() => setKey(undefined)} />}
    </Card>
  );
}

function Store({ shown, close }: { shown: Key; close: () => void }) {
  const save = () => download(`weir-recovery-${shown.id}.key`, [shown.file], "text/plain");
  async function confirm() {
    await body(api.PUT("/api/v1/recovery-key", { body: { public: shown.public } }));
    return `Copies are encrypted to the key ${shown.id}.`;
  }
  return (
    <Dialog title="Store the recovery key" wide onClose={close}>
      <Form verb="I have stored it" submit={confirm} onDone={close} onCancel={close}>
        <CopyField
          label="Recovery key"
          value={shown.file}
          rows={4}
          hint="Keep it in a password manager, or in a file on another machine. weir cannot show it after you confirm."
        />
        <p>
          <ChangeButton onClick={save}>Download</ChangeButton>
        </p>
      </Form>
    </Dialog>
  );
}
