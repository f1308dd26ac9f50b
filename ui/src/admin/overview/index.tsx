import { peerDetail, peerTone, useMachines, useOrigins } from "../machines/status";
import {
  api,
  Card,
  ChangeButton,
  Empty,
  Failure,
  Figure,
  format,
  go,
  has,
  href,
  Note,
  node,
  type Schema,
  Thumbnail,
  usePoll,
  View,
} from "../ui";
import { unreachable } from "../ui/node";
import { History } from "../viewers/chart";
import { countOf, StallingFigure, useViewers, ViewersFigure } from "../viewers/quality";
import { channelProblems, differences, machineProblems, type Problem, viewerProblems } from "./problems";

const shown = 6;

function useChannels(state: "live" | "problem") {
  const served = node.value.parts.some((part) => part !== "edge");
  const query = { state, order: "number", limit: shown } as const;
  return usePoll((signal) => served && api.GET("/api/v1/channels", { params: { query }, signal }), [served]);
}

export function Overview() {
  const live = useChannels("live");
  const troubled = useChannels("problem");
  const viewers = useViewers();
  const origins = useOrigins();
  const machines = useMachines();
  const reports = origins.data?.origins;
  const counts = live.data?.counts;
  const edgeAlone = node.value.parts.every((part) => part === "edge");
  const error = live.error ?? troubled.error ?? viewers.error ?? origins.error ?? machines.error;
  const groups = [
    machineProblems(node.value, machines.data, reports),
    channelProblems(troubled.data),
    differences(reports),
    viewerProblems(viewers.data),
  ];
  const problems = groups.flatMap((group) => group.slice(0, shown));
  const unlisted = troubled.data?.problems ? 0 : Math.max(0, (troubled.data?.total ?? 0) - shown);
  const total = groups.flat().length + unlisted;
  const known =
    machines.data && (edgeAlone || troubled.data) && (!has("edge") || viewers.data) && !error && !unreachable.value;
  return (
    <View title="Overview" actions={!!counts?.all && <AddChannel />}>
      {!node.value.origin_error && <Failure error={error} />}
      {total > 0 ? (
        <Problems problems={problems} total={total} />
      ) : (
        known && counts?.all !== 0 && <Note tone="good">All is well.</Note>
      )}
      {counts?.all === 0 && (
        <Card>
          <Empty icon="channel" title="Put your first channel on air" action={<AddChannel />}>
            Push from OBS or another encoder, or let weir pull a camera or a stream. You get the URL to push to, and a
            link for viewers.
          </Empty>
        </Card>
      )}
      <Figures counts={counts} viewers={viewers.data} origins={reports} />
      {edgeAlone && (
        <Note>
          This edge knows only the channels that have viewers. To see and edit all channels here, set{" "}
          <code>admin.origins</code>.
        </Note>
      )}
      {!!live.data?.total && <OnAir list={live.data} viewers={viewers.data} />}
      {has("edge") && <History current={viewers.data} />}
    </View>
  );
}

function AddChannel() {
  return (
    <ChangeButton icon="add" kind="primary" onClick={() => go(["channels"], { add: 1 })}>
      Add a channel
    </ChangeButton>
  );
}

/** A problem's key is not its text, so that its link keeps the focus while its figures change. */
function Problems({ problems, total }: { problems: Problem[]; total: number }) {
  return (
    <Note tone="warn">
      <h2>{total === 1 ? "1 problem needs" : `${format.count(total)} problems need`} attention</h2>
      <ul class="problems">
        {problems.map((p) => (
          <li key={p.id}>
            <a href={p.href}>{p.about}</a>: {p.text}
          </li>
        ))}
        {total > problems.length && (
          <li>
            There are {format.count(total - problems.length)} more: see the{" "}
            <a href={href(["channels"], { state: "problem" })}>channels</a>, the{" "}
            <a href={href(["machines"])}>machines</a> and the{" "}
            <a href={href(["viewers"], { sort: "stalling" })}>viewers</a>.
          </li>
        )}
      </ul>
    </Note>
  );
}

function Figures(props: {
  counts?: Schema<"ChannelCounts">;
  viewers?: Schema<"Viewers">;
  origins?: Schema<"OriginReport">[];
}) {
  const { counts, viewers } = props;
  const { status, origin } = node.value;
  const { peer } = props.origins?.find((o) => o.origin === origin)?.status ?? status;
  const stores = [status, ...(props.origins ?? []).map((o) => o.status)].flatMap((s) => s?.store ?? []);
  const [store] = stores.sort((a, b) => +(a.state === "ok") - +(b.state === "ok") || a.free_bytes - b.free_bytes);
  const failing = counts?.statuses.failing;
  return (
    <dl class="figures">
      {counts && (
        <Figure title="Channels live" value={format.count(counts.statuses.live ?? 0)}>
          of {format.count(counts.all)}
          {!!failing && <span class="bad">, {format.count(failing)} failing</span>}
        </Figure>
      )}
      {has("edge") && <ViewersFigure of={viewers} />}
      {has("edge") && <StallingFigure of={viewers?.quality} />}
      {counts && has("origin") && (
        <Figure title="Ingest" value={format.bitrate(counts.bit_rate)}>
          {format.bytes(counts.bytes)} in memory
        </Figure>
      )}
      {store && (
        <Figure
          title="Disk free"
          value={format.bytes(store.free_bytes)}
          tone={store.state === "ok" ? undefined : "bad"}
        >
          {store.state !== "ok" && `${store.state}, `}
          {stores.length > 1 ? "on the fullest origin" : `${format.bytes(store.bytes)} used`}
        </Figure>
      )}
      {peer && (
        <Figure title="Peer" value={format.words(peer.state)} tone={peerTone(peer)}>
          {peerDetail(peer)}
        </Figure>
      )}
      {status.origins && (status.members ?? 0) > 1 && (
        <Figure title="Edges alive" value={format.count(status.members)}>
          {status.origins.up} of {format.plural(status.origins.all, "origin")} up
        </Figure>
      )}
    </dl>
  );
}

function OnAir({ list, viewers }: { list: Schema<"Channels">; viewers?: Schema<"Viewers"> }) {
  const audience = (name: string) => viewers?.channels.find((v) => v.channel === name) ?? { viewers: 0 };
  return (
    <Card title="On air" actions={<a href={href(["channels"])}>All channels</a>}>
      <div class="tiles">
        {list.channels.map((c) => (
          <a key={c.channel} class="stack" href={href(["channels", c.channel])}>
            <Thumbnail path={has("origin") && !c.encoder?.on_demand && `/live/${c.channel}/index.m3u8`} />
            {c.title ?? c.channel}
            {viewers && <small>{countOf(audience(c.channel))} watching</small>}
          </a>
        ))}
      </div>
    </Card>
  );
}
