// The cards of titles, and the rows in which they stand.

import type { ComponentChildren } from "preact";
import { useRef } from "preact/hooks";
import { Icon } from "../../../design/icons.tsx";
import { viewingOf } from "../../memory/memory.ts";
import { type Entry, idOf, type Programme } from "../../service/api.ts";
import { now } from "../../service/service.ts";
import { clock, day, episodeLabel, length } from "../../texts/format.ts";
import { markOf, namesOf, programmeOf } from "../../texts/programmes.ts";
import { t } from "../../texts/texts.ts";
import type { Replay } from "../remembered/replays.ts";
import { openURL } from "../urls.ts";
import { Art } from "./images.tsx";

type Fact = string | number | false | undefined;

/** Shows short facts in a line. Each keeps its own direction of writing. */
export const Facts = ({ of }: { of: Fact[] }) => (
  <>{of.filter(Boolean).map((fact, i) => [i > 0 && " · ", <bdi key={fact}>{fact}</bdi>])}</>
);

export const timesOf = ({ start, end }: Programme) => `${clock(1000 * start)} – ${clock(1000 * end)}`;

export function factsOf(entry: Entry & Partial<Replay>): Fact[] {
  if (entry.replay)
    return [entry.replay.channel.title, day(1000 * entry.replay.start), clock(1000 * entry.replay.start)];
  if (entry.kind === "live") {
    const programme = programmeOf(entry);
    const channel = programme && programme.title !== entry.title && entry.title;
    // Nobody knows an event by its number, which would often stand alone.
    return [!entry.event && entry.number, channel, programme?.categories?.[0] ?? (!channel && entry.genres?.[0])];
  }
  if (entry.series) return [entry.series_title, episodeLabel(entry)];
  const extent = entry.episodes
    ? t("series.episodes", { count: entry.episodes })
    : entry.duration && length(entry.duration);
  return [entry.year, extent];
}

/** Shows how far a channel's programme is, or how far the viewer has come in a video. */
export function Progress({ entry }: { entry: Entry }) {
  const viewing = entry.kind === "vod" ? viewingOf(entry) : undefined;
  let share = viewing && (viewing.finished ? 1 : viewing.position / viewing.duration);
  if (entry.now) share = (now() - entry.now.start) / (entry.now.end - entry.now.start);
  if (!share) return null;
  return (
    <span class="watched">
      <span class="elapsed" style={{ width: `${100 * Math.min(1, share)}%` }} />
    </span>
  );
}

/** Says over an event's image when it starts, or what has become of it. */
export function Mark({ entry }: { entry: Entry }) {
  return entry.event ? <span class={`mark is-${entry.event.state}`}>{markOf(entry)}</span> : null;
}

interface CardProps {
  entry: Entry;
  /** Makes the card's id unique on the page. The focus returns to a card by that. */
  list: string;
  wide?: boolean;
  href?: string;
  /** That of a channel to show, instead of the one that is on. */
  programme?: Programme;
  facts?: Fact[];
}

export function Card({ entry, list, wide, href, programme, facts }: CardProps) {
  const shown = programme ?? programmeOf(entry);
  const [title, subtitle] = namesOf(shown ?? entry);
  return (
    <a class="card" id={`${list}/${idOf(entry)}`} href={href ?? openURL(entry)}>
      <Art entry={entry} programme={programme} wide={wide}>
        <Progress entry={entry} />
        <Mark entry={entry} />
      </Art>
      <b class={wide || subtitle ? "clipped" : "two-lines"} dir="auto">
        {title}
      </b>
      {(subtitle || shown?.locked) && (
        <span class="subtitle clipped" dir="auto">
          {subtitle ?? t("problem.age_limit")}
        </span>
      )}
      <small class="clipped">
        <Facts of={facts ?? factsOf(entry)} />
      </small>
    </a>
  );
}

/** A row that scrolls sideways. Its arrows are for a mouse, which cannot swipe. */
export function Shelf({ heading, wide, children }: { heading: string; wide?: boolean; children: ComponentChildren }) {
  const list = useRef<HTMLUListElement>(null);
  const arrow = (side: "left" | "right", share: number) => {
    const scroll = () => list.current?.scrollBy({ left: share * list.current.clientWidth, behavior: "smooth" });
    return (
      <button type="button" tabIndex={-1} aria-hidden="true" onClick={scroll}>
        <Icon name={side} />
      </button>
    );
  };
  return (
    <section class={`shelf ${wide ? "of-wide" : ""}`} data-lrud-consider-container-distance>
      <h2>{heading}</h2>
      <div class="shelf-arrows" dir="ltr">
        {arrow("left", -0.8)}
        {arrow("right", 0.8)}
      </div>
      <ul ref={list} data-row>
        {children}
      </ul>
    </section>
  );
}

interface RowProps {
  heading: string;
  entries?: Entry[];
  wide?: boolean;
  urlOf?: (entry: Entry) => string;
  /** The URL of the whole list, which a full row offers at its end. */
  all?: string;
}

const rowLength = 20;

/** A shelf of titles, or nothing without any. */
export function Row({ heading, entries, wide, urlOf = openURL, all }: RowProps) {
  if (!entries?.length) return null;
  const list = heading.replace(/\s/g, "-");
  return (
    <Shelf heading={heading} wide={wide}>
      {(all ? entries.slice(0, rowLength) : entries).map((entry) => (
        <li key={idOf(entry)}>
          <Card entry={entry} list={list} wide={wide} href={urlOf(entry)} />
        </li>
      ))}
      {all && entries.length >= rowLength && (
        <li>
          <a class="card" id={`${list}/all`} href={all}>
            <div class={`art ${wide ? "wide" : ""}`}>
              <span class="lettering">{t("list.seeAll")}</span>
            </div>
          </a>
        </li>
      )}
    </Shelf>
  );
}
