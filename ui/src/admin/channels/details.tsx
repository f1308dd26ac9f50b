// The cards about a channel's encoders, inputs and renditions.
import { api, Badge, Card, ChangeButton, Facts, format, type Schema, Table, type Tone } from "../ui";
import { useViewers } from "../viewers/quality";
import { at, type Channel, inputName } from "./parts";

type Of = { of: Channel };

const tones: Record<string, Tone> = {
  on_air: "good",
  healthy: "good",
  pushing: "good",
  faulty: "warn",
  resting: "warn",
  failing: "bad",
  stalled: "bad",
};

export function Encoders({ of: { channel, failover: f, role } }: Of) {
  if (!f?.encoders.some((e) => e.name) && !(f && role)) return null;
  const nameOf = (e: Schema<"Push">) => e.name || "(no name)";
  const on = f.encoders.find((e) => e.on_air);
  const choose = (body: Schema<"SwitchRequest">, text: string) => () =>
    api.POST("/api/v1/channels/{channel}/switch", { ...at(channel), body }).then(() => text);
  const unpin = f.pinned && (
    <ChangeButton onClick={choose({ auto: true }, "No encoder is pinned.")}>Unpin encoder {f.pinned}</ChangeButton>
  );
  return (
    <Card title="Encoders" actions={unpin}>
      <p>
        {on ? `Encoder ${nameOf(on)} has been on air` : "No encoder is on air"}
        {on && f.since && ` for ${format.since(f.since)}`}
        {on && f.why && ` (${f.why})`}.
      </p>
      <Table
        label="encoders"
        rows={f.encoders.slice(0, 64)}
        id={(e) => `${e.name} ${e.remote}`}
        columns={[
          { title: "Encoder", kind: "title", cell: nameOf },
          { title: "Role", cell: (e) => (e.on_air ? "On air" : "Standby") + (e.preferred ? ", preferred" : "") },
          role && { title: "Pushes to", cell: (e) => (e.remote ? "The other origin" : "This origin") },
          {
            title: "Health",
            cell: (e) => (
              <>
                <Badge tone={tones[e.health]}>{e.health}</Badge>
                {e.fault && <small>{e.fault}</small>}
              </>
            ),
          },
          { title: "Since", cell: (e) => format.ago(e.since) },
          {
            title: "Actions",
            kind: "actions",
            cell: (e) =>
              e.name &&
              e.name !== on?.name &&
              e.health === "healthy" && (
                <ChangeButton onClick={choose({ encoder: e.name }, `Encoder ${e.name} goes on air.`)}>
                  Put on air
                </ChangeButton>
              ),
          },
        ]}
      />
    </Card>
  );
}

function healthOf(h: Schema<"Health">) {
  const indicator = (name: string) => `${name.length === 3 ? name.toUpperCase() : name} error`;
  const counts: [number, string][] = [
    ...Object.entries(h.errors).map(([name, n]): [number, string] => [n, indicator(name)]),
    [h.lost_packets, "lost packet"],
    [h.scrambled_packets, "scrambled packet"],
    [h.lost_datagrams, "lost datagram"],
    [h.late_datagrams, "late datagram"],
  ];
  const faults = counts.filter(([n]) => n).map(([n, what]) => format.plural(n, what));
  if (h.silence_added) faults.push(`${format.duration(h.silence_added)} of silence added`);
  if (h.audio_dropped) faults.push(`${format.duration(h.audio_dropped)} of audio dropped`);
  return faults.join(", ") || "No errors";
}

function stateOf({ input, state }: Schema<"Input">) {
  if (input === "publish" && (state === "closed" || state === "resting")) return "not connected";
  const words: Record<string, string> = { closed: "not in use", resting: "retrying", ready: "standby" };
  return words[state] ?? state;
}

export function Inputs({ of: { encoder: e } }: Of) {
  if (!e) return null;
  const said = [...new Set([...e.inputs.flatMap((i) => i.said ?? []), ...(e.said ?? [])])].slice(-10);
  const rows = e.inputs.map((input, i) => ({ ...input, order: i + 1 }));
  return (
    <Card title="Inputs">
      <Table
        label="inputs"
        rows={rows}
        id={(i) => String(i.order)}
        columns={[
          {
            title: "Input",
            kind: "title",
            cell: (i) => (
              <>
                {rows.length > 1 && `${i.order}. `}
                {inputName(i.input)}
                {i.error && (
                  <small class={i.state === "on_air" ? undefined : "bad"}>
                    {i.state === "on_air" && "Its last failure: "}
                    {i.error}
                  </small>
                )}
                {[...(i.tracks ?? []), ...(i.notes ?? [])].map((text) => (
                  <small key={text}>{text}</small>
                ))}
              </>
            ),
          },
          {
            title: "State",
            cell: (i) => <Badge tone={i.fault ? "bad" : tones[i.state]}>{i.fault ?? stateOf(i)}</Badge>,
          },
          rows.some((i) => i.health) && { title: "Health", cell: (i) => i.health && healthOf(i.health) },
          { title: "Bit rate", kind: "number", cell: (i) => format.bitrate(i.health?.rate || i.rate || undefined) },
          { title: "Restarts", kind: "number", cell: (i) => format.count(i.restarts) },
        ]}
      />
      {said.length > 0 && (
        <details open={e.state === "failing"}>
          <summary>FFmpeg's last messages</summary>
          <pre>{said.join("\n")}</pre>
        </details>
      )}
    </Card>
  );
}

export function Outputs({ of: { outputs } }: Of) {
  if (!outputs) return null;
  return (
    <Card title="Outputs">
      <Table
        label="outputs"
        rows={outputs.map((output, i) => ({ ...output, order: i + 1 }))}
        id={(o) => String(o.order)}
        columns={[
          {
            title: "Target",
            kind: "title",
            cell: (o) => (
              <>
                {outputs.length > 1 && `${o.order}. `}
                {o.target}
                {o.error && <small class="bad">{o.error}</small>}
              </>
            ),
          },
          {
            title: "State",
            cell: (o) => <Badge tone={tones[o.state]}>{o.state === "elsewhere" ? "on another origin" : o.state}</Badge>,
          },
          { title: "Rendition", cell: (o) => o.rendition },
          { title: "Sent", kind: "number", cell: (o) => format.bytes(o.bytes) },
          { title: "Failures", kind: "number", cell: (o) => format.count(o.failures) },
        ]}
      />
    </Card>
  );
}

/** rank puts video first, then audio, then subtitles. */
const rank = ({ codecs }: Schema<"Rendition">) =>
  /avc|hvc|hev|av01|vp0/.test(codecs) ? 0 : /mp4a|ac-3|ec-3|opus|flac/i.test(codecs) ? 1 : 2;

export function Renditions({ of: c }: Of) {
  const watched = useViewers(c.channel).data?.channels.find((x) => x.channel === c.channel)?.renditions;
  const height = (name: string) => Number(name.match(/^(\d+)p/)?.[1] ?? 0);
  const rows = c.renditions.toSorted(
    (a, b) => rank(a) - rank(b) || height(b.name) - height(a.name) || (rank(a) ? 0 : b.bandwidth - a.bandwidth),
  );
  if (!rows.length) return null;
  const live = c.status === "live";
  return (
    <Card title="Renditions">
      <Table
        label="renditions"
        rows={rows}
        id={(r) => r.name}
        columns={[
          {
            title: "Rendition",
            kind: "title",
            cell: (r) => (
              <>
                {r.name} {r.dead && live && <Badge tone="bad">stopped</Badge>}
              </>
            ),
          },
          { title: "Codecs", kind: "detail", cell: (r) => <code>{r.codecs}</code> },
          { title: "Bit rate", kind: "number", cell: (r) => format.bitrate(r.average_bandwidth || r.bandwidth) },
          live && { title: "Behind live", kind: "number", cell: (r) => format.duration(r.latency || undefined) },
          { title: "Gaps", kind: "number", cell: (r) => format.count(r.gaps) },
          watched && { title: "Viewers", kind: "number", cell: (r) => format.count(Number(watched[r.name]) || 0) },
        ]}
      />
    </Card>
  );
}

export function Details({ of: c }: Of) {
  const { encoder: e, placement: p } = c;
  const runs = e?.state === "on_air";
  const awaitsPush = e?.state === "starting" && e.inputs.every((i) => i.input === "publish" && i.state === "closed");
  const parts = c.low_latency ? `, in parts of ${format.duration(c.part_target)}` : "";
  return (
    <Card title="Details">
      <Facts
        of={{
          "On air": c.schedule?.now?.programme,
          "weir's encoder": e && !awaitsPush && (
            <>
              <Badge tone={tones[e.state]}>{e.state}</Badge> {runs && e.since && `for ${format.since(e.since)}`}
              {e.error && !e.inputs.some((i) => i.error === e.error) && <p class="bad">{e.error}</p>}
            </>
          ),
          Video: e && (e.renditions?.length ? `Transcoded to ${e.renditions.join(", ")}` : runs && "Copied as it is"),
          Watermark: e?.watermark && { on: "On", waiting: "Not on air yet", missing: "Missing" }[e.watermark],
          Speed: runs && e.fps > 0 && `${Math.round(e.fps)} frames a second, ${e.speed.toFixed(2)} times real time`,
          "So far":
            e &&
            e.restarts + e.switches + e.dropped_frames > 0 &&
            [
              format.plural(e.restarts, "restart"),
              format.plural(e.switches, "change of input", "changes of input"),
              format.plural(e.dropped_frames, "dropped frame"),
            ].join(", "),
          Segments: c.target_duration > 0 && `Up to ${format.duration(c.target_duration)}${parts}`,
          "Last segment": !c.schedule && (c.last_push && c.renditions.length ? format.ago(c.last_push) : "None yet"),
          Memory: c.bytes > 0 && format.bytes(c.bytes),
          Leader: c.role && (c.role === "leader" ? "This origin" : "The other origin"),
          Origin: p && (p.origin ?? "None yet"),
          "Encoded on": p?.encoder && `${p.encoder}, at ${format.count(p.cost)} % of a core`,
        }}
      />
    </Card>
  );
}
