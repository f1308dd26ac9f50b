// The lists of channels and of episodes over the picture.

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Image } from "../../browse/ui/images.tsx";
import { favourites, viewingOf } from "../../memory/memory.ts";
import { type Details, type Entry, endpoint, imageURL, type Schema, useAPI } from "../../service/api.ts";
import { explain } from "../../service/explain.ts";
import { type Kind, type Params, pageURL, queryOf } from "../../service/link.ts";
import { now as edgeTime } from "../../service/service.ts";
import { length, seasonName } from "../../texts/format.ts";
import { fullTitle, markOf } from "../../texts/programmes.ts";
import { t } from "../../texts/texts.ts";
import { Panel } from "./panel.tsx";

/** A group of channels, or a season, and the operation that lists it. */
interface Group {
  heading: string;
  path: string;
  query: Params & { limit?: number };
}

const pageLength = 50;

export function Channels({ playing, close }: { playing: string; close(): void }) {
  const named = useAPI(endpoint("genres")).data?.channels ?? [];
  const ids = favourites().flatMap(({ kind, name }) => (kind === "live" ? `live/${name}` : []));
  const query = { around: playing, limit: pageLength };
  const groups = [
    { heading: t("screen.channels"), path: "channels", query },
    ...(ids.length
      ? [{ heading: t("screen.favourites"), path: "titles", query: { ids: ids.slice(0, query.limit).join() } }]
      : []),
    ...named.map(({ name }) => ({ heading: name, path: "channels", query: { ...query, group: name } })),
  ];
  return <Groups groups={groups} first={0} playing={playing} close={close} />;
}

export function Episodes({ playing: { name, series, season = 0 }, close }: { playing: Details; close(): void }) {
  const details = useAPI(endpoint("title", { id: `series/${series}` })).data;
  const seasons = details?.seasons?.map(({ number }) => number) ?? [season];
  const groups = seasons.map((n) => ({
    heading: seasonName(n),
    path: "episodes",
    query: { series, season: n, around: name, limit: pageLength },
  }));
  return <Groups groups={groups} first={Math.max(0, seasons.indexOf(season))} playing={name} close={close} />;
}

interface Choice {
  playing: string;
  close(): void;
}

function Groups({ groups, first, ...choice }: Choice & { groups: Group[]; first: number }) {
  const [turns, setTurns] = useState(0);
  const group = groups[(first + turns) % groups.length] as Group;
  const turn = (step: number) => setTurns((turns + step + groups.length) % groups.length);
  return (
    <Panel heading={group.heading} close={choice.close} turn={groups.length > 1 ? turn : undefined}>
      <List key={group.heading} {...group} {...choice} />
    </Panel>
  );
}

/** Shows one page of a group. The focus turns the page by reaching the button at either end. */
function List({ path, query, playing, close }: Group & Choice) {
  const [page, setPage] = useState<{ offset: number; backwards: boolean }>();
  const { data, problem } = useAPI<Schema<"Titles">>(
    path + queryOf(page ? { ...query, around: "", offset: page.offset } : query),
    60,
  );
  const list = useRef<HTMLUListElement>(null);
  const loaded = !!data;
  useLayoutEffect(() => {
    if (!loaded) return;
    const row = (selector: string) => list.current?.querySelector<HTMLElement>(selector);
    const first = (page ? page.backwards && row("li:last-child a") : row("[aria-current]")) || row("a");
    first?.focus({ preventScroll: true });
    first?.scrollIntoView({ block: "center" });
  }, [loaded, page]);
  if (!data) return problem ? <p role="alert">{explain(problem)[0]}</p> : null;

  const end = data.offset + data.titles.length;
  const pager = (text: string, offset: number) => {
    const go = () => setPage({ offset, backwards: offset < data.offset });
    const reached = () => document.documentElement.matches(".keys") && go();
    return (
      <button type="button" class="side-row" onClick={go} onFocus={reached}>
        {text}
      </button>
    );
  };
  return (
    <>
      {data.offset > 0 && pager(t("screen.previous"), Math.max(0, data.offset - (query.limit ?? 0)))}
      <ul ref={list}>
        {data.titles.map((title) => (
          <Row key={title.name} title={title} playing={playing} close={close} />
        ))}
      </ul>
      {end < data.total && pager(t("screen.next"), end)}
    </>
  );
}

function Row({ title, playing, close }: Choice & { title: Entry }) {
  const { kind, name, now, duration } = title;
  const image = imageURL(title.image);
  const watched = duration && (viewingOf(title)?.position ?? 0) / duration;
  const share = now ? (edgeTime() - now.start) / (now.end - now.start) : watched;
  const facts = duration ? [length(duration)] : [markOf(title), now && fullTitle(now)];
  const href = pageURL({ kind: kind as Kind, name });
  return (
    <li>
      <a class="side-row" href={href} data-replace aria-current={name === playing || undefined} onClick={close}>
        <span class="side-number">{title.number ?? title.episode}</span>
        <span class="side-image" aria-hidden="true">
          <Image src={image}>{[...title.title][0]}</Image>
        </span>
        <span class="side-text">
          <bdi>{title.title}</bdi>
          <small dir="auto">{facts.filter(Boolean).join(" · ")}</small>
          {!!share && <progress aria-label={t("screen.progress")} value={share} />}
        </span>
      </a>
    </li>
  );
}
