// The page and the iframe of one channel or video.

import { useEffect, useState } from "preact/hooks";
import { Icon } from "../design/icons.tsx";
import { type Entry, length, NowAndNext, placeOf, usePage } from "./entries.tsx";
import { edgeURL, linkHasMore, pageURL, type Title } from "./link.ts";
import { Player } from "./player.tsx";
import { problemOf, request } from "./problem.ts";
import { Episodes, seriesURL } from "./series.tsx";
import type { WeirVideo } from "./video.ts";

/** Returns what the catalogue says of a title: null if it is not listed, and undefined until that is known. */
function useEntry({ kind, name }: Title): { entry?: Entry | null; series?: Entry } {
  const { page, problem } = usePage(`/catalog/${kind}/${encodeURIComponent(name)}.json`, kind === "live" ? 30 : 600);
  const entry = problem === "unknown" ? null : (page?.channels[0] ?? page?.films[0] ?? (problem ? null : undefined));
  useEffect(() => {
    document.title = entry?.title ?? name;
  }, [entry, name]);
  return { entry, series: page?.series?.[0] };
}

export function Embed(title: Title) {
  return (
    <main class="embed">
      <Player {...title} entry={useEntry(title).entry} embedded />
    </main>
  );
}

export function Watch(title: Title) {
  const { entry, series } = useEntry(title);
  const [media, setMedia] = useState<WeirVideo>();
  const [lineIsFree, setLineIsFree] = useState(false);
  const description = entry?.now?.description ?? entry?.description;
  return (
    <main class="watch">
      {linkHasMore && (
        <a class="back" href={pageURL()}>
          <Icon name="left" /> Channels and videos
        </a>
      )}
      <Player {...title} entry={entry} onOpen={setMedia} onLineIsFree={setLineIsFree} />
      <section class="stack">
        <header>
          <h1>{entry === undefined ? "" : (entry?.title ?? title.name)}</h1>
          {media?.timeshift ? <Latency media={media} /> : entry?.duration && <small>{length(entry.duration)}</small>}
        </header>
        {entry && title.kind === "vod" && <About entry={entry} series={series} />}
        {entry && (entry.now || entry.next) && <NowAndNext {...entry} />}
        {description && <p class="description">{description}</p>}
        {lineIsFree && media && title.kind === "vod" && <Chapters name={title.name} media={media} />}
      </section>
      {lineIsFree && series && <Episodes series={series.name} playing={title.name} />}
    </main>
  );
}

function About({ entry, series }: { entry: Entry; series?: Entry }) {
  const rating = entry.rating && `Rated ${entry.rating.toFixed(1)} of 10`;
  const facts = [series && placeOf(entry), entry.year, entry.age_rating, rating, entry.tags?.join(", ")].filter(
    Boolean,
  );
  if (facts.length === 0) return null;
  return (
    <p class="dim">
      {series && <a href={seriesURL(series.name)}>{series.title}</a>}
      {series && " · "}
      {facts.join(" · ")}
    </p>
  );
}

function Latency({ media }: { media: WeirVideo }) {
  const [text, setText] = useState("");
  useEffect(() => {
    const timer = setInterval(() => {
      const seconds = media.timeshift?.isLive && media.readyState > 2 && media.playback?.latency;
      setText(seconds ? `${seconds.toFixed(seconds < 4 ? 1 : 0)} s behind live` : "");
    }, 1000);
    return () => clearInterval(timer);
  }, [media]);
  return <small>{text}</small>;
}

function Chapters({ name, media }: { name: string; media: WeirVideo }) {
  const [chapters, setChapters] = useState<Chapter[]>([]);
  useEffect(() => void readChapters(name).then(setChapters), [name]);
  return (
    <nav class="row" aria-label="Chapters">
      {chapters.map(({ start, title }) => (
        <button key={start} type="button" onClick={() => (media.currentTime = start)}>
          <small>
            {new Date(1000 * start)
              .toISOString()
              .slice(11, 19)
              .replace(/^00:0?|^0/, "")}
          </small>{" "}
          <span>{title}</span>
        </button>
      ))}
    </nav>
  );
}

interface Chapter {
  start: number;
  title: string;
}

/** Reads the chapters of a video. Most have none. */
async function readChapters(name: string): Promise<Chapter[]> {
  try {
    const response = await request(edgeURL(`/vod/${encodeURIComponent(name)}/chapters.json`));
    const all: { "start-time": number; titles?: { title: string }[] }[] = await response.json();
    return all.map((c, i) => ({ start: c["start-time"], title: c.titles?.[0]?.title || `Chapter ${i + 1}` }));
  } catch (error) {
    if (problemOf(error) === "unreachable") console.warn("The chapters could not be read.", error);
    return [];
  }
}
