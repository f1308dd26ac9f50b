import { useEffect } from "preact/hooks";
import { Icon } from "../../../design/icons.tsx";
import { replayOf } from "../../memory/replays.ts";
import { navigate, param } from "../../page/router.ts";
import { type Entry, endpoint, useAPI } from "../../service/api.ts";
import { now } from "../../service/service.ts";
import { day, length } from "../../texts/format.ts";
import { t } from "../../texts/texts.ts";
import { Facts, timesOf } from "../ui/cards.tsx";
import { Favourite, Hero, Play, playOrResume, StartOver, Subtitle, Synopsis } from "../ui/hero.tsx";
import { Heading, PendingTitle } from "../ui/states.tsx";
import { changedURL, playURL } from "../urls.ts";
import { Broadcasts } from "./broadcasts.tsx";

/** Reads the programme of the page's URL. If that was an event which has been moved, the URL follows it. */
function useProgramme() {
  const channel = param("channel") ?? "";
  const at = Number(param("at")) || undefined;
  const reading = useAPI(endpoint("programme", { channel, at }), 30);
  const isLost = reading.problem === "unknown";
  const title = useAPI(isLost ? endpoint("title", { id: `live/${channel}` }) : undefined, 30);
  const event = title.data?.event;
  const movedTo = isLost && event && !event.cancelled && event.start !== at ? event.start : undefined;
  useEffect(() => {
    if (movedTo) navigate(changedURL({ at: movedTo }), { replace: true });
  }, [movedTo]);
  const isSearching = movedTo || (isLost && !title.data && !title.problem);
  return isSearching ? {} : reading;
}

/** Shows a programme, and the ways to watch it. */
export function ProgrammeDetails() {
  const { data, problem } = useProgramme();
  if (!data) return <PendingTitle problem={problem} />;
  const { channel, programme } = data;
  const { start, end, url, locked } = programme;
  const state = channel.event?.state ?? "live";
  const isOn = state === "live" && start <= now() && now() < end;
  const isAhead = start > now() || state === "upcoming";
  // An event's own link knows its real end sooner than the EPG does.
  const isEvent = state === "replay" && start === channel.event?.start;
  return (
    <>
      <Hero entry={{ ...channel, now: isOn ? programme : undefined }} programme={programme}>
        <p class="eyebrow">
          <Facts of={[channel.number, channel.title]} />
        </p>
        <Heading text={programme.title} />
        <Subtitle text={programme.subtitle} />
        <p class="dim">
          <Facts of={[day(1000 * start), timesOf(programme), length(end - start), ...(programme.categories ?? [])]} />
        </p>
        {locked && <p>{t("problem.age_limit")}</p>}
        {!locked && !isOn && !url && <p>{t(isAhead ? "live.notYet" : "live.notKept")}</p>}
        <div class="actions" data-row>
          {!isOn && url && (
            <a id="play" class="button primary" href={playURL(channel, isEvent ? undefined : start)}>
              <Icon name="play" />
              {playOrResume(replayOf(channel.name, start))}
            </a>
          )}
          {(isOn || state === "upcoming") && !locked && <Play entry={channel} />}
          {!isOn && state === "live" && !channel.now?.locked && (
            <a id="live" class="button" href={playURL(channel)}>
              <Icon name="channel" />
              {t("live.watch")}
            </a>
          )}
          {isOn && url && <StartOver entry={channel} start={start} />}
          <Favourite entry={channel} />
        </div>
        <Synopsis text={programme.description} />
      </Hero>
      <Afterwards channel={channel} from={end} />
    </>
  );
}

function Afterwards({ channel, from }: { channel: Entry; from: number }) {
  const row = useAPI(endpoint("grid", { channel: channel.name, from, to: from + 8 * 3600 })).data?.rows[0];
  const broadcasts = row?.programmes.slice(0, 20).map((programme) => ({ channel, programme })) ?? [];
  return <Broadcasts heading={t("live.afterwards")} broadcasts={broadcasts} />;
}
