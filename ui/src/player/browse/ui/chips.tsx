// Choices that change the view's URL, such as a genre or a season.

import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { param } from "../../page/router.ts";
import { endpoint, type Schema, useAPI } from "../../service/api.ts";
import type { Params } from "../../service/link.ts";
import { t } from "../../texts/texts.ts";
import { changedURL } from "../urls.ts";
import { type Layout, Windowed } from "./windowed.tsx";

export function Chips({ label, children }: { label: string; children: ComponentChildren }) {
  const element = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    // The arrows enter the row at the present choice.
    element.current?.setAttribute("data-focus", element.current.querySelector("[aria-current]")?.id ?? "");
  });
  return (
    <nav ref={element} class="chips" aria-label={label} data-row data-lrud-consider-container-distance>
      {children}
    </nav>
  );
}

export function Chip({ text, to, current }: { text: string; to: Params; current?: boolean }) {
  const id = `chip/${encodeURIComponent(`${Object.keys(to)[0]} ${text}`)}`;
  return (
    <a id={id} class="chip" dir="auto" href={changedURL(to)} data-replace aria-current={current || undefined}>
      {text}
    </a>
  );
}

/** The row has so many genres, and a chip that shows all. A partner's list can have a thousand groups. */
const inRow = 8;

const allGenres: Layout = (width) => ({ columns: Math.max(2, Math.floor(width / 14)), height: 3.2 });
const choice = (genre?: string) => ({ genre, all: undefined });
const genreChip = ({ name }: Schema<"Genre">) => <Chip key={name} text={name} to={choice(name)} />;

/** Offers the genres or groups of a list above that list. The choice is the parameter `genre`. */
export function ByGenre({ list, children }: { list: keyof Schema<"Genres">; children: ComponentChildren }) {
  const genres = useAPI(endpoint("genres")).data?.[list] ?? [];
  const chosen = param("genre");
  const showsAll = !!param("all");
  const names = genres.slice(0, inRow).map(({ name }) => name);
  if (chosen && !names.includes(chosen)) names.unshift(chosen);
  const label = t(list === "channels" ? "list.groups" : "list.genres");
  return (
    <>
      {names.length > 0 && (
        <Chips label={label}>
          {genres.length > inRow && <Chip text={`${label}…`} to={{ all: 1 }} current={showsAll} />}
          <Chip text={t("list.all")} to={choice()} current={!chosen && !showsAll} />
          {!showsAll &&
            names.map((name) => <Chip key={name} text={name} to={choice(name)} current={name === chosen} />)}
        </Chips>
      )}
      {showsAll ? (
        <Windowed total={genres.length} itemAt={(i) => genres[i]} layout={allGenres} render={genreChip} />
      ) : (
        children
      )}
    </>
  );
}
