import { signal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { Icon } from "../../../design/icons.tsx";
import { favourites } from "../../memory/memory.ts";
import { copyIsRecent } from "../../memory/sync.ts";
import { type Entry, endpoint, useAPI } from "../../service/api.ts";
import { pageURL } from "../../service/link.ts";
import { episodeLabel } from "../../texts/format.ts";
import { namesOf, programmeOf } from "../../texts/programmes.ts";
import { rightToLeft, t } from "../../texts/texts.ts";
import { useContinuing } from "../remembered/continuing.ts";
import { useEntries } from "../remembered/lookup.ts";
import { Facts, factsOf, Row, timesOf } from "../ui/cards.tsx";
import { Hero, Play, StartOver, Subtitle, Synopsis } from "../ui/hero.tsx";
import { Contact, Empty, Heading, Pending } from "../ui/states.tsx";
import { openURL, playURL, suggestedURL, viewURL } from "../urls.ts";
import { usePersonal, usualFirst } from "./personal.ts";

/** More titles are looked up than a row shows, since some may be gone. */
const lookedUp = 30;

/** Whether the profile has been read once. Before that, the first button might change its title under the focus. */
const remembers = signal(false);

function suitsTheRoom(entry: Entry) {
  const programme = programmeOf(entry);
  return !(entry.adult || programme?.adult || programme?.locked);
}

export function Home() {
  useEffect(() => void copyIsRecent().then(() => (remembers.value = true)), []);
  const { data: home, problem } = useAPI(endpoint("home"), 60);
  const begun = useContinuing();
  const liked = useEntries(favourites().slice(0, lookedUp));
  const personal = usePersonal(remembers.value);
  if (!home || !personal || !(begun.data || begun.problem)) return <Pending problem={problem} />;
  // The edge puts adult titles on Home only for a viewer who has no others.
  const { featured: chosen = [], upcoming = [], replays = [] } = home;
  const onlyAdult = [...home.on_now, ...home.new, ...upcoming, ...replays].some((entry) => entry.adult);
  const forHome = (all?: Entry[]) =>
    all?.filter((entry) => entry.event?.state !== "over" && (onlyAdult || suitsTheRoom(entry)));
  // Live events are first under "On now".
  const alsoChosen = chosen.slice(1).filter((entry) => entry.event?.state !== "live");
  const continuing = {
    heading: t("home.continue"),
    entries: forHome(begun.data),
    wide: true,
    urlOf: playURL,
    all: viewURL("history"),
  };
  const channels = usualFirst(home.on_now, personal.channels);
  const onNow = { heading: t("home.onNow"), entries: channels, wide: true, all: viewURL("live") };
  const coming = { heading: t("home.upcoming"), entries: upcoming, wide: true };
  const ended = { heading: t("home.replays"), entries: replays, wide: true };
  const added = { heading: t("list.new"), entries: home.new };
  const [because, alsoBecause] = personal.because.map(({ watched: { title }, titles }) => ({
    heading: t("home.because", { title: rightToLeft ? `\u2068${title}\u2069` : title }),
    entries: titles,
    urlOf: suggestedURL,
  }));
  const rows = [
    continuing,
    { heading: t("home.featured"), entries: alsoChosen, wide: true },
    { heading: t("view.favourites"), entries: forHome(liked.data), wide: true, all: viewURL("favourites") },
    onNow,
    { heading: t("home.forYou"), entries: personal.for_you, urlOf: suggestedURL },
    coming,
    ended,
    added,
    because,
    { heading: t("list.popular"), entries: home.popular },
    alsoBecause?.heading === because?.heading ? undefined : alsoBecause,
  ];
  const lead = { heading: t(chosen[0]?.event?.state === "live" ? "home.onNow" : "home.featured"), entries: chosen };
  const featured = [lead, continuing, added, onNow, coming, ended].find((row) => row?.entries?.length);
  return (
    <>
      <Heading text={t("view.home")} unseen />
      {featured?.entries?.[0] ? (
        <Featured why={featured.heading} entry={featured.entries[0]} />
      ) : (
        <Empty icon="channel" text={t("home.empty")}>
          <Contact />
        </Empty>
      )}
      {rows.map((row) => row && <Row key={row.heading} {...row} />)}
    </>
  );
}

function Featured({ why, entry }: { why: string; entry: Entry }) {
  const { now, series, kind } = entry;
  const programme = programmeOf(entry);
  const [title, subtitle] = namesOf(programme ?? entry);
  const facts = series
    ? [episodeLabel(entry), entry.title]
    : [...factsOf(entry), programme && timesOf(programme), kind !== "live" && entry.genres?.[0]];
  return (
    <Hero entry={entry}>
      <p class="eyebrow">{why}</p>
      <h2 class="two-lines">
        <bdi>{entry.series_title ?? title}</bdi>
      </h2>
      <Subtitle text={subtitle} />
      <p class="dim">
        <Facts of={facts} />
      </p>
      <Synopsis text={entry.description} short />
      <div class="actions" data-row>
        {kind !== "series" && <Play entry={entry} />}
        {now?.url && <StartOver entry={entry} start={now.start} />}
        {kind !== "live" && (
          <a
            id="details"
            class={`button ${kind === "series" ? "primary" : ""}`}
            href={series ? pageURL(undefined, { series }) : openURL(entry)}
          >
            <Icon name={kind === "series" || series ? "list" : "info"} />
            {t(kind === "series" || series ? "list.episodes" : "title.details")}
          </a>
        )}
      </div>
    </Hero>
  );
}
