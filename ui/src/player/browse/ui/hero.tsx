// The large presentation of one title, and its buttons.

import type { ComponentChildren } from "preact";
import { Icon } from "../../../design/icons.tsx";
import { type Item, isFavourite, placeOn, setFavourite, viewingOf } from "../../memory/memory.ts";
import { replayOf } from "../../memory/replays.ts";
import { type Entry, imageURL, type Programme } from "../../service/api.ts";
import { now } from "../../service/service.ts";
import { episodeLabel } from "../../texts/format.ts";
import { t } from "../../texts/texts.ts";
import { playURL } from "../urls.ts";
import { Mark, Progress } from "./cards.tsx";
import { Art, Image, tint } from "./images.tsx";

interface HeroProps {
  entry: Entry;
  /** That of a channel to show, instead of the one that is on. */
  programme?: Programme;
  children: ComponentChildren;
}

export function Hero({ entry, programme, children }: HeroProps) {
  const wide = entry.kind === "live" || "replay" in entry;
  const backdrop = imageURL(entry.backdrop);
  return (
    <section class="hero" style={tint(entry)}>
      {backdrop && (
        <div class="hero-backdrop">
          <Image src={backdrop} />
        </div>
      )}
      <div class={`hero-art ${wide ? "of-wide" : ""}`}>
        <Art entry={entry} programme={programme} wide={wide}>
          <Progress entry={entry} />
          <Mark entry={entry} />
        </Art>
      </div>
      <div class="stack">{children}</div>
    </section>
  );
}

export const Subtitle = ({ text }: { text?: string }) =>
  text ? (
    <p class="hero-subtitle two-lines">
      <bdi>{text}</bdi>
    </p>
  ) : null;

export const Synopsis = ({ text, short }: { text?: string; short?: boolean }) =>
  text ? (
    <p class={`synopsis ${short ? "two-lines" : ""}`} dir="auto">
      {text}
    </p>
  ) : null;

export function isBegun(item: Item): boolean {
  const viewing = viewingOf(item);
  return !!viewing?.position && !viewing.finished;
}

export const playOrResume = (item: Item) => t(isBegun(item) ? "title.resume" : "title.play");

/** Returns what a title's own page will do. */
function verbOf(entry: Entry): string {
  const { kind, name, event } = entry;
  if (kind !== "live") return playOrResume(entry);
  if (event?.state === "replay") return playOrResume(replayOf(name, event.start));
  if (event?.state === "upcoming") return t("live.wait");
  if (event?.state === "over") return t("title.details");
  return t(placeOn(name, now()) ? "title.resume" : "live.watch");
}

export function Play({ entry }: { entry: Entry }) {
  const state = entry.event?.state ?? "live";
  const plays = state === "live" || state === "replay";
  return (
    <a id={plays ? "play" : "event"} class="button primary" href={playURL(entry)} data-first>
      <Icon name={plays ? "play" : state === "upcoming" ? "clock" : "info"} />
      {verbOf(entry)} {entry.series && episodeLabel(entry)}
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
