// The list of channels and videos. It searches the catalogue's index, and reads only the pages of the cards that it shows.

import { useEffect, useMemo, useState } from "preact/hooks";
import { Icon } from "../design/icons.tsx";
import { type Entry, imageURL, length, NowAndNext, type Page, Poster, placeOf, usePage } from "./entries.tsx";
import { type Kind, linkAllows, pageURL } from "./link.ts";
import { usePrefetch } from "./loading.ts";
import { LogIn } from "./login.tsx";
import { Message } from "./message.tsx";
import { isRefusal } from "./problem.ts";
import { seriesURL } from "./series.tsx";

/** The entries of a page of the catalogue, and the cards that "Show more" adds. */
const pageSize = 100;
const step = 20;

interface Item {
  entry: Entry;
  page: number;
  /** What a search looks in. */
  text: string;
  /** The series of an episode, and what a search for the whole series looks in. */
  series?: { entry: Entry; text: string };
  /** With this count of episodes, the card stands for the series. */
  episodes?: number;
}

/** Case and accents do not matter in a search. */
const fold = (text: string) => text.toLowerCase().normalize("NFD").replace(/\p{M}/gu, "");

function itemsOf(kind: Kind, entries: Entry[] = [], allSeries: Entry[] = []): Item[] {
  const byName = new Map(allSeries.map((series) => [series.name, series]));
  const two = (n = 0) => String(n).padStart(2, "0");
  return entries.flatMap((entry, i) => {
    if (!linkAllows({ kind, name: entry.name, free: entry.free })) return [];
    const of = byName.get(entry.series ?? "");
    const series = of && { entry: of, text: fold([of.title, ...(entry.tags ?? [])].join(" ")) };
    const place = series && `${series.text} s${two(entry.season)}e${two(entry.episode)} ${placeOf(entry)}`;
    const text = fold([entry.title, entry.name, entry.number, entry.year, place, ...(entry.tags ?? [])].join(" "));
    return { entry, page: Math.floor(i / pageSize) + 1, text, series };
  });
}

/** Returns the cards for a search. A series that matches is one card; of any other, the episodes that match are cards. */
function cardsOf(items: Item[], words: string[]): Item[] {
  const matches = (text: string) => words.every((word) => text.includes(word));
  const cards: Item[] = [];
  for (const item of items) {
    const last = cards.at(-1);
    if (last?.episodes && last.series?.entry === item.series?.entry) last.episodes++;
    else if (item.series && matches(item.series.text)) cards.push({ ...item, episodes: 1 });
    else if (matches(item.text)) cards.push(item);
  }
  return cards;
}

export function Catalog() {
  const { page: index, problem } = usePage("/catalog/index.json", 300);
  const channels = useMemo(() => itemsOf("live", index?.channels), [index]);
  const videos = useMemo(() => itemsOf("vod", index?.films, index?.series), [index]);
  // The history keeps the search for a viewer who returns from a title.
  const [search, setSearch] = useState<string>(history.state ?? "");
  const words = fold(search).split(/\s+/);
  const [live, vod] = [cardsOf(channels, words), cardsOf(videos, words)];
  useEffect(() => {
    document.title = "Channels and videos";
  }, []);
  usePrefetch(!!index);

  if (problem && (!index || isRefusal(problem))) {
    return (
      <main class="embed">
        <Message problem={problem} retry={() => location.reload()} />
      </main>
    );
  }
  return (
    <main class="catalog">
      <header>
        <h1>Channels and videos</h1>
        <input
          type="search"
          placeholder="Search"
          aria-label="Search channels and videos"
          value={search}
          onInput={(event) => setSearch(event.currentTarget.value)}
          onBlur={() => history.replaceState(search, "")}
        />
        {index?.only_free && <LogIn />}
      </header>
      <Section key={`live ${search}`} kind="live" items={live} />
      <Section key={`vod ${search}`} kind="vod" items={vod} />
      {index && live.length + vod.length === 0 && (
        <p class="dim" role="status">
          {search ? `No channel or video matches “${search}”.` : "There is nothing to watch yet."}
        </p>
      )}
    </main>
  );
}

function Section({ kind, items }: { kind: Kind; items: Item[] }) {
  const [shown, setShown] = useState(step);
  // While the viewer types, the cards have only what the index says.
  const [settled, setSettled] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(true), 200);
    return () => clearTimeout(timer);
  }, []);
  if (items.length === 0) return null;
  const pages = new Map<number, Item[]>();
  for (const item of items.slice(0, shown)) pages.set(item.page, [...(pages.get(item.page) ?? []), item]);
  return (
    <section class={`stack ${kind}`}>
      <h2>
        {kind === "live" ? "Channels" : "Videos"} <small>{items.length.toLocaleString()}</small>
      </h2>
      <ul>
        {[...pages].map(([page, cards]) => (
          <Cards key={page} kind={kind} page={settled ? page : undefined} items={cards} />
        ))}
      </ul>
      {shown < items.length && (
        <button type="button" onClick={() => setShown(shown + 2 * step)}>
          Show more {kind === "live" ? "channels" : "videos"}
        </button>
      )}
    </section>
  );
}

/** Shows entries of the index that are on one page of the catalogue. */
function Cards({ kind, page, items }: { kind: Kind; page?: number; items: Item[] }) {
  const list = kind === "live" ? "channels" : "films";
  const details = usePage(page ? `/catalog/${list}/${page}.json` : undefined, kind === "live" ? 30 : 300).page;
  const detailed = (of: keyof Omit<Page, "next" | "only_free">, listed: Entry) =>
    details?.[of]?.find(({ name }) => name === listed.name) ?? listed;
  return items.map((item) => {
    const entry = detailed(list, item.entry);
    const series = item.series && detailed("series", item.series.entry);
    if (series && item.episodes) {
      return (
        <li key={entry.name}>
          <a href={seriesURL(series.name)}>
            <Poster poster={series.poster} label={`${item.episodes} episode${item.episodes > 1 ? "s" : ""}`} />
            <h3>{series.title}</h3>
          </a>
        </li>
      );
    }
    return (
      <li key={entry.name}>
        <a href={pageURL({ kind, name: entry.name })}>
          {kind === "live" ? <Channel {...entry} /> : <Video entry={entry} series={series} />}
        </a>
      </li>
    );
  });
}

function Channel(entry: Entry) {
  const logo = imageURL(entry.logo);
  return (
    <>
      <h3>
        <span class="logo">{logo ? <img src={logo} alt="" /> : (entry.number ?? <Icon name="channel" />)}</span>
        <span>{entry.title}</span>
      </h3>
      <NowAndNext {...entry} />
    </>
  );
}

function Video({ entry, series }: { entry: Entry; series?: Entry }) {
  const about = series ? `${series.title} · ${placeOf(entry)}` : entry.year;
  return (
    <>
      <Poster poster={entry.poster} label={entry.duration ? length(entry.duration) : undefined} />
      <div>
        <h3>{entry.title}</h3>
        {about && <small>{about}</small>}
      </div>
    </>
  );
}
