import { ReportLink } from "../reports/link";
import { Card, Empty, Facts, format, has, href, Loaded, param, Tabs, View } from "../ui";
import { CDNs, useCDNs } from "./cdns";
import { History } from "./chart";
import { ByChannel, ByEdge, ByNetwork, ByShare, PlayerErrors } from "./now";
import { countOf, QualityFigures, stalling, useViewers, ViewersFigure } from "./quality";
import { Sessions } from "./records";
import { Blocks } from "./sessions";

export function Viewers() {
  const channel = param("channel") || undefined;
  return (
    <View
      title={channel ? `Viewers of ${channel}` : "Viewers"}
      back={channel ? { title: "All viewers", href: href(["viewers"]) } : undefined}
      actions={<ReportLink channel={channel} />}
    >
      {has("edge") ? (
        <Audience key={channel} channel={channel} />
      ) : (
        <Card>
          <Empty icon="viewers" title="Edges count the viewers">
            This node is no edge. Open the page of any edge to see who watches.
          </Empty>
        </Card>
      )}
    </View>
  );
}

function Audience({ channel }: { channel?: string }) {
  const viewers = useViewers(channel);
  const tab = param("tab");
  const cdns = useCDNs(tab === "cdns" ? { from: param("from") || undefined, to: param("to") || undefined } : {});
  // Their totals are not kept by channel.
  const hasCDNs = tab === "cdns" || (!channel && !!(cdns.data?.cdns.length || cdns.data?.days.length));
  const tabs = {
    edges: "Edges",
    ...(hasCDNs && { cdns: "CDNs" }),
    countries: "Countries",
    networks: "Networks",
    sessions: "Sessions",
    ...(!channel && { blocks: "Blocks" }),
    errors: "Errors",
  };
  return (
    <>
      <dl class="figures">
        <ViewersFigure of={viewers.data} />
        <QualityFigures of={viewers.data?.quality} />
      </dl>
      <History channel={channel} current={viewers.data} />
      <Tabs tabs={{ "": channel ? "Renditions" : "Channels", ...tabs }} keep={["channel"]} />
      <Card>
        {tab === "cdns" ? (
          <CDNs of={cdns} />
        ) : tab === "sessions" ? (
          <Sessions channel={channel} />
        ) : tab === "blocks" ? (
          <Blocks />
        ) : (
          <Loaded of={viewers}>
            {(now) => {
              if (tab === "edges") return <ByEdge of={now} />;
              if (tab === "countries") return <ByShare of={now} by="countries" />;
              if (tab === "networks") return <ByNetwork of={now} />;
              if (tab === "errors") return <PlayerErrors of={now} />;
              return channel ? <ByShare of={now} by="renditions" /> : <ByChannel of={now} />;
            }}
          </Loaded>
        )}
      </Card>
    </>
  );
}

/** ChannelViewers is a card for a channel's own view. A node that is no edge shows nothing. */
export function ChannelViewers({ channel }: { channel: string }) {
  const viewers = useViewers(channel);
  if (!has("edge")) return null;
  return (
    <Card title="Viewers" actions={<a href={href(["viewers"], { channel })}>Details</a>}>
      <Loaded of={viewers}>
        {({ quality: q, ...now }) => (
          <Facts
            of={{
              "Watching now": countOf(now),
              Stalling: q.reporting > 0 && format.percent(stalling(q)),
              "First frame": q.first_frame !== null && format.duration(q.first_frame),
              Latency: q.latency !== null && format.duration(q.latency),
              "Latest error": now.errors[0] && `${now.errors[0].code}, ${format.ago(now.errors[0].at)}`,
            }}
          />
        )}
      </Loaded>
    </Card>
  );
}
