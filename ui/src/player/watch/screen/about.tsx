// The panel with a title's description and chapters.

import { useEffect, useState } from "preact/hooks";
import { Image } from "../../browse/ui/images.tsx";
import { focus } from "../../remote/focus.ts";
import { imageURL } from "../../service/api.ts";
import { edgeURL } from "../../service/link.ts";
import { problemOf, request } from "../../service/problem.ts";
import { clock, length } from "../../texts/format.ts";
import { t } from "../../texts/texts.ts";
import { Panel } from "./panel.tsx";
import type { Showing } from "./showing.ts";

export function About({ kind, name, entry, past, media, close }: Showing & { close(): void }) {
  const programme = past ?? entry?.now;
  const facts = [
    programme && `${clock(1000 * programme.start)} – ${clock(1000 * programme.end)}`,
    entry?.year,
    entry?.duration && length(entry.duration),
    entry?.age_rating,
    entry?.rating && t("screen.rated", { rating: entry.rating.toFixed(1) }),
    (programme?.categories ?? entry?.genres)?.join(", "),
  ];
  const seek = (seconds: number) => {
    media.currentTime = seconds;
    close();
  };
  return (
    <Panel heading={programme?.title || (entry?.title ?? name)} close={close}>
      <div class="side-about stack" tabindex={0} ref={focus}>
        <Image src={imageURL(programme?.image)} />
        {programme?.subtitle && (
          <b>
            <bdi>{programme.subtitle}</bdi>
          </b>
        )}
        <p class="dim">{facts.filter(Boolean).join(" · ")}</p>
        <p dir="auto">{programme?.description ?? entry?.description}</p>
        {entry?.cast && <p class="dim">{entry.cast.slice(0, 8).join(", ")}</p>}
      </div>
      {kind === "vod" && <Chapters name={name} seek={seek} />}
    </Panel>
  );
}

function Chapters({ name, seek }: { name: string; seek(seconds: number): void }) {
  const [chapters, setChapters] = useState<Chapter[]>([]);
  useEffect(() => void readChapters(name).then(setChapters), [name]);
  if (chapters.length === 0) return null;
  return (
    <nav aria-label={t("screen.chapters")}>
      {chapters.map(({ start, title }) => (
        <button key={start} type="button" class="side-row" onClick={() => seek(start)}>
          <span class="side-number">
            {new Date(1000 * start)
              .toISOString()
              .slice(11, 19)
              .replace(/^00:0?|^0/, "")}
          </span>
          <span class="side-text">{title}</span>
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
    return all.map((c, i) => ({
      start: c["start-time"],
      title: c.titles?.[0]?.title || t("screen.chapter", { number: i + 1 }),
    }));
  } catch (error) {
    if (problemOf(error) === "unreachable") console.warn("The chapters could not be read.", error);
    return [];
  }
}
