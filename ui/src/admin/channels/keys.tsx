// Stream keys, and what an encoder needs in order to push.
import { effect, signal } from "@preact/signals";
import { useState } from "preact/hooks";
import {
  Action,
  ApiError,
  api,
  Badge,
  body,
  Card,
  ChangeButton,
  CopyField,
  Dialog,
  Empty,
  Failure,
  Field,
  format,
  has,
  href,
  itemsIn,
  listQuery,
  Note,
  node,
  param,
  type Schema,
  type Submit,
  Table,
  usePoll,
  View,
} from "../ui";
import { token } from "../ui/api";
import { type Channel, NoOrigin } from "./parts";

type Publisher = Schema<"Publisher">;

/** made has the key that this page has made for each channel. The node shows a secret only once. */
const made = signal<Record<string, Publisher>>({});
effect(() => {
  if (!token.value) made.value = {};
});

export const useKeys = (channel: string) =>
  usePoll(
    (signal) => has("origin") && api.GET("/api/v1/publishers", { params: { query: { channel, limit: 50 } }, signal }),
    [channel],
    0,
  );

export const withdraw = (name: string) => api.DELETE("/api/v1/publishers/{name}", { params: { path: { name } } });

/** makeKeyFor makes a key for one channel, and names it after that. It makes none where ingest checks no key. */
export async function makeKeyFor(channel: string, attempt = 1): Promise<void> {
  const name = attempt > 1 ? `${channel.slice(0, 60)}-${attempt}` : channel;
  try {
    const key = await body(api.POST("/api/v1/publishers", { body: { name, channels: [channel] } }));
    made.value = { ...made.peek(), [channel]: key };
  } catch (e) {
    const reason = e instanceof ApiError && e.reason;
    if (reason === "exists" && attempt < 20) return makeKeyFor(channel, attempt + 1);
    if (reason !== "open_ingest") throw e;
  }
}

/** Target has what to enter in an encoder. Without a secret it has the server alone, and with "" ingest is open. */
function Target(props: { channel: string; secret?: string; shared?: boolean; byHTTP?: boolean }) {
  const { channel, secret } = props;
  const { rtmp, rtmps, srt, http } = node.value.urls;
  const key = !secret ? channel : props.shared ? `${channel}?key=${secret}` : secret;
  const known = secret !== undefined;
  const server = rtmp ?? rtmps;
  const upload = http && known && (
    <CopyField
      label="HLS upload URL"
      value={`${http}/ingest/${secret && `k/${secret}/`}${channel}/index.m3u8`}
      hint="FFmpeg uploads to it with -f hls -method PUT."
    />
  );
  if (props.byHTTP) return upload || null;
  const others = [
    rtmp && rtmps && <CopyField key="rtmps" label="Encrypted server" value={`${rtmps}/live`} />,
    srt && known && (
      <CopyField key="srt" label="SRT URL" value={`${srt}?streamid=${props.shared ? `${channel}/${secret}` : key}`} />
    ),
    upload,
  ].filter(Boolean);
  return (
    <>
      {server && (
        <CopyField
          label="Server"
          value={`${server}/live`}
          hint="In OBS, open Settings, Stream, and choose Custom. A keyframe interval of 2 s under Output shortens the delay."
        />
      )}
      {server && known && (
        <CopyField label="Stream key" value={key} hint={secret && "Copy it now: weir cannot show it again."} />
      )}
      {!server && (
        <Note tone="dim">
          For OBS, set <code>ingest.rtmp</code> on the origin.
        </Note>
      )}
      {others.length > 0 && (
        <details open={!server}>
          <summary>Other protocols</summary>
          <div class="stack">{others}</div>
        </details>
      )}
    </>
  );
}

/** PushCard shows how an encoder sends a channel, and the keys with which it may. */
export function PushCard({ of: c, byHTTP }: { of: Channel; byHTTP: boolean }) {
  const { data, error } = useKeys(c.channel);
  const own = made.value[c.channel];
  const isOwn = (p: Publisher) => p.name === own?.name && p.made === own.made;
  const secret = data?.open ? "" : data?.publishers.some(isOwn) ? own?.secret : undefined;
  const names = data?.publishers.map((p) => p.name) ?? [];
  return (
    <Card title="Connect your encoder">
      <Failure error={error} />
      <Target channel={c.channel} secret={secret} byHTTP={byHTTP} />
      {data?.open && <small>Ingest checks no key, so only the origin's own machine can push.</small>}
      {data && secret === undefined && (
        <>
          <p>
            {names.length
              ? `It accepts the stream ${names.length > 1 ? "keys" : "key"} named ${names.slice(0, 5).join(", ")}${names.length > 5 ? " and others" : ""}. weir shows a key only when it is made.`
              : "It has no stream key yet."}
          </p>
          <div class="row">
            <ChangeButton icon="key" onClick={() => makeKeyFor(c.channel)}>
              Make a stream key
            </ChangeButton>
            {names.length > 0 && <a href={href(["keys"], { channel: c.channel })}>Show its keys</a>}
          </div>
        </>
      )}
    </Card>
  );
}

const limits: Record<string, [label: string, example: string]> = {
  rate: ["Bit rate", "20Mbit/s"],
  channels: ["Channels at once", "2"],
  uploads: ["Uploads at once", "16"],
  max_upload: ["Size of an upload", "16MiB"],
};

export function StreamKeys() {
  const channel = param("channel") || undefined;
  const query = { ...listQuery(), channel };
  const { data, error } = usePoll(
    (signal) => has("origin") && api.GET("/api/v1/publishers", { params: { query }, signal }),
    [query],
    10_000,
  );
  const [shown, setShown] = useState<Publisher>();
  const make: Submit = async (value) => {
    const given = Object.keys(limits).map((key) => [key, value(`limit_${key}`)]);
    const request = {
      name: value("name"),
      channels: itemsIn(value("channels")),
      limits: Object.fromEntries(given.filter(([, text]) => text)),
    };
    setShown(await body(api.POST("/api/v1/publishers", { body: request })));
  };
  if (!has("origin")) {
    return (
      <View title="Stream keys">
        <NoOrigin what="stream keys" />
      </View>
    );
  }
  const button = (
    <Action
      label="Make a stream key"
      icon="add"
      kind="primary"
      disabled={data?.open}
      title="Make a stream key"
      verb="Make the key"
      submit={make}
    >
      <Field label="Name" name="name" required placeholder="studio" hint="It says who pushes, here and in the log." />
      <Field
        label="Channels"
        name="channels"
        required
        initial={channel}
        placeholder="news, sport-*"
        hint="The key may push to these. A * stands for any text."
      />
      <details>
        <summary>Limits</summary>
        <div class="fields">
          {Object.entries(limits).map(([key, [label, example]]) => (
            <Field key={key} label={label} name={`limit_${key}`} hint={`For example, ${example}`} />
          ))}
        </div>
      </details>
    </Action>
  );
  return (
    <View
      title="Stream keys"
      about={channel ? `These keys may push to ${channel}.` : "An encoder such as OBS needs a key to push a channel."}
      back={channel ? { title: channel, href: href(["channels", channel]) } : undefined}
      actions={button}
    >
      {data?.open && (
        <Note>
          Ingest is open to the origin's own machine, and checks no key. To use keys, set{" "}
          <code>ingest.require_key</code> and restart.
        </Note>
      )}
      <Card>
        <Table
          label="stream keys"
          rows={data?.publishers}
          id={(p) => `${p.source} ${p.name}`}
          total={data?.total}
          error={error}
          search={!!query.q || !!data?.total}
          empty={
            <Empty icon="key" title="There is no stream key yet">
              A channel that you add for an encoder gets one by itself.
            </Empty>
          }
          columns={[
            { title: "Name", kind: "title", cell: (p) => p.name },
            { title: "Channels", cell: (p) => p.channels.join(", ") },
            {
              title: "Limits",
              cell: (p) =>
                Object.entries(p.limits ?? {})
                  .map(([key, text]) => `${limits[key]?.[0] ?? key}: ${text}`)
                  .join(", ") || "None",
            },
            { title: "Made", cell: (p) => p.made && format.dateTime(p.made) },
            {
              title: "Actions",
              kind: "actions",
              cell: (p) => (p.source === "file" ? <Badge>read-only, in the keys file</Badge> : <Withdraw of={p} />),
            },
          ]}
        />
      </Card>
      {shown && <NewKey of={shown} onClose={() => setShown(undefined)} />}
    </View>
  );
}

function NewKey({ of: p, onClose }: { of: Publisher; onClose: () => void }) {
  const shared = p.channels.length > 1 || p.channels.some((c) => c.includes("*"));
  const [channel, setChannel] = useState(p.channels[0]?.replaceAll("*", "news") ?? "");
  return (
    <Dialog title={`Stream key ${p.name}`} onClose={onClose}>
      {shared && (
        <Field
          label="Channel"
          name="channel"
          value={channel}
          onInput={setChannel}
          hint="This key has several channels, so the encoder names one with it."
        />
      )}
      <Target channel={channel} secret={p.secret} shared={shared} />
      <div class="row buttons">
        <button type="button" class="primary" onClick={onClose}>
          Done
        </button>
      </div>
    </Dialog>
  );
}

function Withdraw({ of: { name } }: { of: Publisher }) {
  const submit = () => withdraw(name).then(() => `The key ${name} is withdrawn.`);
  return (
    <Action label="Withdraw…" title={`Withdraw the key ${name}?`} verb="Withdraw" danger submit={submit}>
      <p>An encoder that pushes with it is disconnected, and cannot connect again.</p>
    </Action>
  );
}
