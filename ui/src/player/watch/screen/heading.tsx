// The top of the screen, which says what plays.

import { Icon } from "../../../design/icons.tsx";
import { Image } from "../../browse/ui/images.tsx";
import { back } from "../../page/router.ts";
import { endpoint, imageURL, type Programme, useAPI } from "../../service/api.ts";
import { pageURL } from "../../service/link.ts";
import { now } from "../../service/service.ts";
import { clock, day, episodeLabel } from "../../texts/format.ts";
import { fullTitle } from "../../texts/programmes.ts";
import { rightToLeft, t } from "../../texts/texts.ts";
import { roundDown } from "../timeshift.ts";
import { usePolled } from "./polled.ts";
import type { Showing } from "./showing.ts";

export function Heading({ hasMore, ...showing }: Showing & { hasMore: boolean }) {
  const { kind, name, entry, problem } = showing;
  const logo = kind === "live" && imageURL(entry?.image);
  const leave = (event: Event) => {
    event.preventDefault();
    back();
  };
  return (
    <header slot="top-chrome" class="screen-heading" {...{ noautohide: problem && "" }}>
      {hasMore && (
        <a class="back button round" href={pageURL()} aria-label={t("screen.back")} onClick={leave}>
          <Icon name={rightToLeft ? "right" : "left"} />
        </a>
      )}
      {logo && <Image src={logo} />}
      <div>
        {entry !== undefined && (
          <h1>
            {hasMore && entry?.number && <span class="dim">{entry.number} </span>}
            <bdi>{entry?.title ?? name}</bdi>
          </h1>
        )}
        {entry?.series && (
          <p>
            <bdi>{entry.series_title}</bdi> · {episodeLabel(entry)}
          </p>
        )}
        {kind === "live" && <Programmes key={name} {...showing} />}
      </div>
      <Clock {...showing} />
    </header>
  );
}

/** Shows what is on now and next, or the earlier programme to which the viewer has gone. */
function Programmes({ name, entry, past, media }: Showing) {
  const at = usePolled(() => {
    const shift = media.timeshift;
    return shift && !shift.isLive && shift.date < (entry?.now?.start ?? 0) ? roundDown(shift.date, 60) : undefined;
  }, 1000);
  const rewound = useAPI(at ? endpoint("programme", { channel: name, at }) : undefined).data?.programme;
  const earlier = past ?? rewound;
  if (earlier) return <Line programme={earlier} dated />;
  return (
    <>
      {entry?.now && <Line programme={entry.now} />}
      {entry?.next && <Line programme={entry.next} dated={entry.event?.state === "upcoming"} />}
    </>
  );
}

function Line({ programme, dated }: { programme: Programme; dated?: boolean }) {
  const { start } = programme;
  return (
    <p>
      <time>
        {dated && `${day(1000 * start)} `}
        {clock(1000 * start)}
      </time>{" "}
      <bdi>{fullTitle(programme)}</bdi>
    </p>
  );
}

function Clock({ media }: Showing) {
  const time = usePolled(() => clock(1000 * now()), 1000) ?? clock(1000 * now());
  const seconds = usePolled(() => {
    const latency = media.timeshift?.isLive && media.readyState > 2 && media.playback?.latency;
    return latency ? latency.toFixed(latency < 4 ? 1 : 0) : "";
  }, 1000);
  return (
    <p class="screen-clock">
      <time>{time}</time>
      {seconds && <small>{t("screen.behind", { seconds })}</small>}
    </p>
  );
}
