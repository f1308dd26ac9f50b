// The page of a series, and the list of its episodes.

import "./series.css";
import { useEffect, useState } from "preact/hooks";
import { Icon } from "../design/icons.tsx";
import { type Entry, imageURL, length, Poster, seasonName, usePage } from "./entries.tsx";
import { linkAllows, pageURL } from "./link.ts";
import { usePrefetch } from "./loading.ts";
import { Message } from "./message.tsx";

/** Returns the URL of a series' page, which is that of the catalogue with a parameter. */
export function seriesURL(name: string): string {
  const url = new URL(pageURL(), location.href);
  url.searchParams.set("series", name);
  return url.pathname + url.search;
}

const pathOf = (series: string) => `/catalog/series/${encodeURIComponent(series)}/1.json`;

export function Series({ name }: { name: string }) {
  const { page, problem } = usePage(pathOf(name), 600);
  const series = page?.series?.[0];
  useEffect(() => {
    document.title = series?.title ?? name;
  }, [series, name]);
  usePrefetch(!!page);
  if (problem && !page) {
    return (
      <main class="embed">
        <Message problem={problem} retry={() => location.reload()} />
      </main>
    );
  }
  const poster = imageURL(series?.poster);
  return (
    <main class="series">
      <a class="back" href={pageURL()}>
        <Icon name="left" /> Channels and videos
      </a>
      <header>
        {poster && <img src={poster} alt="" />}
        <div class="stack">
          <h1>{series?.title}</h1>
          <p class="dim">{[series?.year, page?.films[0]?.tags?.join(", ")].filter(Boolean).join(" · ")}</p>
          {series?.description && <p class="description">{series.description}</p>}
        </div>
      </header>
      <Episodes series={name} />
    </main>
  );
}

/** Reads all pages of a series, one after the other. */
function useEpisodes(series: string): Entry[] {
  const [read, setRead] = useState({ path: pathOf(series), episodes: [] as Entry[] });
  const { page } = usePage(read.path, 86400);
  useEffect(() => {
    if (!page) return;
    setRead(({ path, episodes }) => ({
      path: page.next ?? path,
      episodes: [...new Map([...episodes, ...page.films].map((entry) => [entry.name, entry])).values()],
    }));
  }, [page]);
  return read.episodes.filter(({ name, free }) => linkAllows({ kind: "vod", name, free }));
}

/** Lists one season at a time, at first that of the episode that plays. */
export function Episodes({ series, playing }: { series: string; playing?: string }) {
  const all = useEpisodes(series);
  const [chosen, choose] = useState<number>();
  const seasons = [...new Set(all.map((entry) => entry.season))];
  const season = chosen ?? all.find(({ name }) => name === playing)?.season ?? seasons[0];
  if (all.length === 0) return null;
  return (
    <section class="episodes stack" aria-label="Episodes">
      {seasons.length > 1 ? (
        <select aria-label="Season" value={season} onChange={(event) => choose(Number(event.currentTarget.value))}>
          {seasons.map((n) => (
            <option key={n} value={n}>
              {seasonName(n)}
            </option>
          ))}
        </select>
      ) : (
        <h2>{seasonName(season)}</h2>
      )}
      <ol>
        {all
          .filter((entry) => entry.season === season)
          .map(({ name, title, episode, description, poster, duration }) => (
            <li key={name}>
              <a href={pageURL({ kind: "vod", name })} aria-current={name === playing || undefined}>
                <Poster poster={poster} label={duration ? length(duration) : undefined} />
                <div>
                  <h3>{episode && title !== `Episode ${episode}` ? `${episode}. ${title}` : title}</h3>
                  <p class="dim">{description}</p>
                </div>
              </a>
            </li>
          ))}
      </ol>
    </section>
  );
}
