// How channels, videos and series are encrypted.
import { Action, api, Badge, body, Card, Facts, Field, Loaded, Note, type Schema, usePoll, type Values } from "../ui";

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
  async function submit(value: Values) {
    const encryption = value("encryption") as Scheme | "";
    const request = encryption
      ? api.PUT(path, { params, body: { encryption, version: poll.data?.version } })
      : api.DELETE(path, { params });
    return `The encryption is now ${(await body(request)).encryption}.`;
  }
  return { poll, submit };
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
  const { poll, submit } = useEncryption(subject);
  const e = poll.data;
  const change = e && (e.source !== "file" || e.encryption === "none") && (
    <Action label="Change encryption…" title="Change the encryption" verb="Save" submit={submit}>
      <Field
        label="Scheme"
        name="encryption"
        initial={e.own}
        options={{ "": "The default", ...schemes }}
        hint={`${effect} What is encrypted plays neither as MPEG-TS nor as a file.`}
      />
    </Action>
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
  const { poll, submit } = useEncryption({ kind: "all" });
  const { none, ...others } = schemes;
  return (
    <Action
      label="Encryption…"
      title="Encrypt all channels and videos"
      verb="Save"
      submit={submit}
      disabled={!poll.data}
    >
      <Field
        label="Scheme"
        name="encryption"
        initial={poll.data?.own}
        options={{ "": "As in the config", ...others }}
        hint={`It holds for those without a setting of their own. ${effect}`}
      />
    </Action>
  );
}
