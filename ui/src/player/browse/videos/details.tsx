// The details of a movie or a series.

import { Icon } from "../../../design/icons.tsx";
import { inBody } from "../../memory/inbody.ts";
import { forget, isForgotten, keepsHistory, viewingOf, viewings } from "../../memory/memory.ts";
import { back, param } from "../../page/router.ts";
import { type Details, type Entry, endpoint, idOf, useAPI } from "../../service/api.ts";
import { length, seasonName } from "../../texts/format.ts";
import { namesOf } from "../../texts/programmes.ts";
import { t } from "../../texts/texts.ts";
import { Facts, factsOf, Row } from "../ui/cards.tsx";
import { Chip, Chips } from "../ui/chips.tsx";
import { Favourite, Hero, isBegun, Play, StartOver, Subtitle, Synopsis } from "../ui/hero.tsx";
import { Heading, PendingTitle } from "../ui/states.tsx";
import { Strip, strips } from "../ui/strip.tsx";
import { Paged } from "../ui/windowed.tsx";

export function VideoDetails() {
  const series = param("series");
  const id = series ? `series/${series}` : `vod/${param("video")}`;
  const { data: title, problem } = useAPI(endpoint("title", { id }));
  const similar = useAPI(endpoint("similar", { id })).data?.titles;
  const latest = viewings().find((viewing) => series && viewing.series === series);
  const seen = useAPI(latest && inBody(endpoint("title", { id: idOf(latest) })));
  if (!title || (latest && !seen.data && !seen.problem)) return <PendingTitle problem={problem} />;
  const episode = latest?.finished ? seen.data?.following : seen.data;
  const video = series ? (episode ?? title.following) : title;
  const [name, subtitle] = namesOf(title);
  return (
    <>
      <Hero entry={title}>
        <Heading text={name} />
        <Subtitle text={subtitle} />
        <p class="dim">
          {title.age_rating && <bdi class="age">{title.age_rating}</bdi>}
          <Facts of={[...factsOf(title), title.rating && `★ ${title.rating.toFixed(1)}`, ...(title.genres ?? [])]} />
        </p>
        <div class="actions" data-row>
          {video && <Play entry={video} />}
          {video && isBegun(video) && <StartOver entry={video} start={0} />}
          <Favourite entry={title} />
          {param("suggested") && keepsHistory.value && !latest && !viewingOf(title) && !isForgotten(title) && (
            <Dismiss entry={title} />
          )}
        </div>
        <Synopsis text={title.description} />
        <div>
          <People label={t("title.cast")} names={title.cast} />
          <People label={t("title.directors")} names={title.directors} />
        </div>
      </Hero>
      {series && <Episodes series={title} next={video} />}
      <Row heading={t("title.similar")} entries={similar} />
    </>
  );
}

function Dismiss({ entry }: { entry: Entry }) {
  const dismiss = () => {
    forget(entry);
    back();
  };
  return (
    <button type="button" id="dismiss" onClick={dismiss}>
      <Icon name="close" />
      {t("title.dismiss")}
    </button>
  );
}

function People({ label, names }: { label: string; names?: string[] }) {
  if (!names?.length) return null;
  return (
    <p class="people">
      <span class="dim">{label}</span> <bdi>{names.slice(0, 8).join(", ")}</bdi>
    </p>
  );
}

function episodeStrip(entry: Entry) {
  const { episode, title, duration } = entry;
  // The library gives an episode without a title this English one.
  const numbered =
    title === `Episode ${episode}` ? t("series.episode", { episode: episode ?? 0 }) : `${episode}. ${title}`;
  return <Strip entry={entry} title={episode ? numbered : title} facts={[duration && length(duration)]} />;
}

/** Lists one season at a time, at first that of the episode to watch next. */
function Episodes({ series, next }: { series: Details; next?: Entry }) {
  const seasons = series.seasons?.map(({ number }) => number) ?? [];
  const season = seasons.find((number) => `${number}` === param("season")) ?? next?.season ?? seasons[0];
  return (
    <>
      <Chips label={t("series.seasons")}>
        {seasons.map((number) => (
          <Chip key={number} text={seasonName(number)} to={{ season: number }} current={number === season} />
        ))}
      </Chips>
      <Paged
        pathOf={(page) => endpoint("episodes", { series: series.name, season, ...page })}
        itemsOf={(page) => page.titles}
        layout={strips}
        render={episodeStrip}
        empty={null}
      />
    </>
  );
}
