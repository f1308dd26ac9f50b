// How channels, videos and series are encrypted.
import { api, Badge, body, Card, type Edit, EditAction, Facts, Field, Loaded, Note, type Schema, usePoll } from "../ui";

type Encryption = Schema<"Encryption">;
type Scheme = Encryption["encryption"];

export const schemes: Record<Scheme, string> = {
  none: "None",
  cbcs: "cbcs, for HLS and DASH",
  cenc: "cenc, for older televisions",
  "cbcs-cenc": "cbcs in HLS and cenc in DASH",
  "aes-128": "AES-128, only for HLS",
};

/** Encrypted marks a channel or a video in a list. */
export function Encrypted({ of }: { of: { encryption?: string } }) {
  return of.encryption ? <Badge tone="info">encrypted</Badge> : null;
}

type Subject = { kind: "channels" | "videos" | "series"; name: string } | { kind: "all"; name?: undefined };

function useEncryption({ kind, name = "" }: Subject) {
  // All kinds have the same operations.
  const path = `/api/v1/encryption/${kind === "all" ? kind : `${kind}/{name}`}` as "/api/v1/encryption/videos/{name}";
  const params = { path: { name } };
  const poll = usePoll((signal) => api.GET(path, { params, signal }), [path, name], 5000);
  async function save({ base: { version }, value }: Edit<Encryption>) {
    const encryption = value("encryption") as Scheme | "";
    const request = encryption
      ? api.PUT(path, { params, body: { encryption, version } })
      : api.DELETE(path, { params: { ...params, query: { version } } });
    return `The encryption is now ${(await body(request)).encryption}.`;
  }
  const effects = ({ base, text }: Edit<Encryption>) => [
    text("encryption") === "none" && base.encryption !== "none" && "It is then sent unencrypted.",
  ];
  const read = () => body(api.GET(path, { params }));
  return { poll, editing: { read, fields: (e: Encryption) => ({ encryption: e.own }), effects, save } };
}

const effect = "It takes effect at once, and viewers have to start their players again.";

function reasonOf(e: Encryption) {
  return {
    default: "The default",
    file: "The config file",
    former_file: "Its former entry in the config file",
    api: "Its own setting",
    series: `The ${e.from}`,
    part: `The ${e.from}, whose media it has`,
  }[e.source];
}

export function EncryptionCard(subject: Subject) {
  const { poll, editing } = useEncryption(subject);
  const e = poll.data;
  const change = e && (e.source !== "file" || e.encryption === "none") && (
    <EditAction label="Change encryption…" title="Change the encryption" of={e} {...editing}>
      <Field
        label="Scheme"
        name="encryption"
        options={{ "": "The default", ...schemes }}
        hint={`${effect} What is encrypted plays neither as MPEG-TS nor as a file.`}
      />
    </EditAction>
  );
  return (
    <Card title="Encryption" actions={change}>
      <Loaded of={poll}>
        {(e) => (
          <>
            {e.problem && subject.kind === "videos" && <Note tone="bad">It is not served: {e.problem}.</Note>}
            <Facts of={{ Scheme: schemes[e.encryption], "Decided by": reasonOf(e) }} />
          </>
        )}
      </Loaded>
    </Card>
  );
}

/** EncryptAll is the button for the default of all channels and videos. */
export function EncryptAll() {
  const { poll, editing } = useEncryption({ kind: "all" });
  const { none, ...others } = schemes;
  if (!poll.data) return null;
  return (
    <EditAction label="Encryption…" title="Encrypt all channels and videos" of={poll.data} {...editing}>
      <Field
        label="Scheme"
        name="encryption"
        options={{ "": "As in the config", ...others }}
        hint={`It holds for those without a setting of their own. ${effect}`}
      />
    </EditAction>
  );
}
