// The large presentation of one title, and its buttons.

import type { ComponentChildren } from "preact";
import { Icon } from "../../../design/icons.tsx";
import { isFavourite, setFavourite, viewingOf } from "../../memory/memory.ts";
import type { Entry } from "../../service/api.ts";
import { placeOf } from "../../texts/format.ts";
import { t } from "../../texts/texts.ts";
import { playURL } from "../urls.ts";
import { Progress } from "./cards.tsx";
import { Art, tint } from "./images.tsx";

export function Hero({ entry, children }: { entry: Entry; children: ComponentChildren }) {
  const wide = entry.kind === "live" || "replay" in entry;
  return (
    <section class="hero" style={tint(entry)}>
      <div class={`hero-art ${wide ? "of-wide" : ""}`}>
        <Art entry={entry} wide={wide}>
          <Progress entry={entry} />
        </Art>
      </div>
      <div class="stack">{children}</div>
    </section>
  );
}

export const Synopsis = ({ text, short }: { text?: string; short?: boolean }) =>
  text ? (
    <p class={`synopsis ${short ? "two-lines" : ""}`} dir="auto">
      {text}
    </p>
  ) : null;

export function isBegun(entry: Entry): boolean {
  const viewing = viewingOf(entry);
  return !!viewing?.position && !viewing.finished;
}

export function Play({ entry }: { entry: Entry }) {
  const verb = isBegun(entry) ? "title.resume" : "title.play";
  return (
    <a id="play" class="button primary" href={playURL(entry)} data-first>
      <Icon name="play" />
      {t(entry.kind === "live" ? "live.watch" : verb)} {entry.series && placeOf(entry)}
    </a>
  );
}

export function StartOver({ entry, start }: { entry: Entry; start: number }) {
  return (
    <a id="start-over" class="button" href={playURL(entry, start)}>
      <Icon name="again" />
      {t("title.startOver")}
    </a>
  );
}

export function Favourite({ entry }: { entry: Entry }) {
  const on = isFavourite(entry);
  return (
    <button type="button" id="favourite" aria-pressed={on} onClick={() => setFavourite(entry, !on)}>
      <Icon name="heart" />
      {t(entry.kind === "live" ? "live.favourite" : "title.favourite")}
    </button>
  );
}
