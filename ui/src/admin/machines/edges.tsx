// The edges of the cluster, and which of them owns a URL.
import { useState } from "preact/hooks";
import {
  Action,
  api,
  Badge,
  body,
  Card,
  Field,
  Form,
  format,
  Loaded,
  node,
  paged,
  type Schema,
  Table,
  type Tone,
  toast,
  usePoll,
} from "../ui";
import { countOf, stallingColumn, useViewers } from "../viewers/quality";
import { PurgeButton } from "./purge";

type Member = Schema<"Member">;

const serves = (m: { state: Member["state"] }) => m.state === "alive" || m.state === "other_zone";
const toneOf = (m: { state: Member["state"] }): Tone => (serves(m) ? "good" : m.state === "draining" ? "warn" : "bad");
const nameOf = (m: { name: string; self: boolean }) => (m.self ? `${m.name} (this edge)` : m.name);

const agreement: Record<string, string> = {
  yes: "All members of this zone agree about who owns what.",
  no: "Members of this zone disagree about who owns what. That is normal for seconds after a change, and a partition if it lasts.",
};

export function Edges() {
  const cluster = usePoll((signal) => api.GET("/api/v1/cluster", { signal }));
  const counted = new Map(useViewers().data?.edges.flatMap((e) => (e.error ? [] : [[e.edge, e]])));
  return (
    <Card title="Edges" actions={<PurgeButton />}>
      <Loaded of={cluster}>
        {(c) => (
          <>
            <p class={c.agree === "no" ? "bad" : "dim"}>
              {c.draining && "This edge is draining: it owns nothing, and is not ready. "}
              {c.on
                ? (agreement[c.agree] ?? "Not all members of this zone report which owners they see.")
                : "This edge is in no cluster."}
              {c.shield && ` The shield is zone ${c.shield}.`}
            </p>
            <Table
              label="edges"
              {...paged(
                c.members.map((m) => ({ ...m, quality: counted.get(m.name)?.quality })),
                (m) => `${m.name} ${m.zone} ${m.state}`,
              )}
              search={c.members.length > 10}
              id={(m) => m.name}
              columns={[
                { title: "Edge", kind: "title", cell: (m) => <About member={m} cluster={c} /> },
                { title: "State", kind: "text", cell: (m) => <State member={m} /> },
                {
                  title: "Fullest limit",
                  cell: (m) => <Load share={m.vitals?.load} tone={m.vitals?.level ? "bad" : undefined} />,
                },
                c.on && {
                  title: "Share of keys",
                  kind: "number",
                  cell: (m) => [format.percent(m.share), <small key="weight">weight {m.weight}</small>],
                },
                { title: "Viewers", kind: "number", cell: (m) => countOf(counted.get(m.name)) },
                stallingColumn,
                c.on && { title: "Clock", kind: "detail", cell: (m) => <Skew member={m} /> },
                c.on && {
                  title: "Gossip, peers",
                  kind: "detail",
                  cell: (m) => [m.gossip, m.peer].map((address) => <small key={address}>{address}</small>),
                },
                {
                  title: "Actions",
                  kind: "actions",
                  cell: (m) => m.state !== "lost" && <Drain key={m.state === "draining"} member={m} cluster={c} />,
                },
              ]}
            />
          </>
        )}
      </Loaded>
    </Card>
  );
}

export function Load({ share, tone }: { share?: number; tone?: Tone }) {
  return (
    <span class="meter">
      {share !== undefined && <progress class={tone} value={share} aria-hidden="true" />}
      {format.percent(share)}
    </span>
  );
}

function About({ member: m, cluster }: { member: Member; cluster: Schema<"Cluster"> }) {
  const { vitals } = m;
  const facts = [
    m.zone && `zone ${m.zone}`,
    vitals && vitals.version !== node.value.version && `weir ${vitals.version}`,
  ];
  const faults = [
    m.why,
    m.trouble,
    (vitals?.level ?? 0) > 1 && "overloaded: it refuses some requests",
    cluster.on &&
      vitals &&
      m.zone === cluster.zone &&
      vitals.hash !== cluster.hash &&
      "it sees other members than this edge",
  ];
  return (
    <>
      {nameOf(m)}
      <small>{facts.filter(Boolean).join(", ")}</small>
      <small class={m.state === "other_zone" || m.excused ? undefined : "warn"}>
        {faults.filter(Boolean).join("; ")}
      </small>
    </>
  );
}

function State({ member: m }: { member: Member }) {
  return (
    <>
      <Badge tone={m.excused ? "dim" : toneOf(m)}>{m.state}</Badge> {m.intake && <Intake {...m.intake} />}
      {m.vitals?.remaining && <Remaining {...m.vitals.remaining} />}
    </>
  );
}

function Remaining(left: Schema<"Remaining">) {
  const reasons: [number, string][] = [
    [left.endless, "on endless MPEG-TS"],
    [left.files, "on a video as one file"],
    [left.playlists, "with a playlist here"],
    [left.segments, "on segments that other edges have listed"],
    [left.arriving, "newly sent by a balancer or DNS"],
    [left.requests, "in another request, such as a download"],
  ];
  const said = reasons.filter(([n]) => n > 0).map(([n, why]) => `${format.count(n)} ${why}`);
  if (!said.length) return <small>no viewers left: it can be stopped</small>;
  return <small class="warn">viewers left: {said.join(", ")}</small>;
}

function Intake({ open, urls = [], why, segments_only }: Schema<"Intake">) {
  const role = segments_only ? "is autoscaled, and sends only segments" : "takes viewers";
  const verdict = open ? `${role} at ${urls.join(" and ")}` : "takes no redirected viewers";
  return <small class={open ? undefined : "warn"}>{why ? `${verdict}; ${why}` : verdict}</small>;
}

function Skew({ member: { vitals, self } }: { member: Member }) {
  if (!vitals || self) return <>–</>;
  const skew = vitals.clock_skew;
  return (
    <span class={Math.abs(skew) >= 2 ? "bad" : undefined}>{`${skew > 0 ? "+" : ""}${skew.toFixed(3)}\u00a0s`}</span>
  );
}

function Drain({ member: { name, state }, cluster }: { member: Member; cluster: Schema<"Cluster"> }) {
  const verb = state === "draining" ? "undrain" : "drain";
  const label = verb === "drain" ? "Drain" : "Undrain";
  async function submit() {
    const { warning, needed, unsaved, lasts } = await body(
      api.POST(`/api/v1/cluster/members/{member}/${verb}`, { params: { path: { member: name } } }),
    );
    const forgets = verb === "drain" && !lasts ? "It cannot store that, so the drain ends when it stops." : undefined;
    const caution = [needed ?? warning, unsaved ?? forgets].filter(Boolean).join(" ");
    toast(`${name} is ${verb}ed. ${caution}`, caution ? "warn" : "good");
  }
  return (
    <Action
      label={`${label}…`}
      title={`${label} ${name}?`}
      verb={`${label} edge`}
      danger={verb === "drain"}
      submit={submit}
    >
      {verb === "undrain" ? (
        <p>It takes viewers and objects again.</p>
      ) : (
        <p>
          It reports that it is not ready, so that new viewers go elsewhere, and serves those who stay. That lasts until
          you undrain it, also through a restart.{" "}
          {!cluster.members.some((m) => m.name !== name && serves(m)) && <b>No other edge is alive.</b>}
        </p>
      )}
    </Action>
  );
}

export function Owners() {
  const [url, setURL] = useState("");
  return (
    <Card title="Which edge fetches a URL">
      <div class="inline">
        <Form verb="Look up" isEdited={() => false} submit={async (value) => setURL(value("url"))}>
          <Field label="Path or URL" name="url" placeholder="/live/news/index.m3u8" required />
        </Form>
      </div>
      {url && <Ranking key={url} url={url} />}
    </Card>
  );
}

function Ranking({ url }: { url: string }) {
  const owners = usePoll((signal) => api.GET("/api/v1/cluster/owner", { params: { query: { url } }, signal }));
  return (
    <Loaded of={owners}>
      {(o) => (
        <>
          <p>
            The {o.kind === "other" ? "object" : o.kind} <code>{o.key}</code> is ranked by <code>{o.hashed}</code> (
            {o.why}).
            {o.shield && ` It goes ${o.way.join(" → ")} → the origins.`}
          </p>
          <Table
            label="owners"
            rows={o.owners}
            id={(c) => c.name}
            columns={[
              { title: "Edge", kind: "title", cell: nameOf },
              { title: "Rank", cell: (c) => c.rank || (c.shield ? `${c.shield} in the shield` : "–") },
              { title: "State", cell: (c) => <Badge tone={toneOf(c)}>{c.state}</Badge> },
              { title: "Score", kind: "detail", cell: (c) => (c.score ? c.score.toFixed(2) : "–") },
              { title: "Weight", kind: "detail", cell: (c) => c.weight },
              { title: "Zone", kind: "detail", cell: (c) => c.zone || "–" },
              { title: "Why", kind: "text", cell: (c) => c.why },
            ]}
          />
        </>
      )}
    </Loaded>
  );
}
