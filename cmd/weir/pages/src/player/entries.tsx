// The entries of the origin's catalogue (docs/apps.md), and how they are read and worded.

import { useEffect, useState } from "preact/hooks";
import { Icon } from "../design/icons.tsx";
import { edgeURL } from "./link.ts";
import { type Problem, problemOf, request } from "./problem.ts";

export interface Programme {
  title: string;
  description?: string;
  start: string;
  end: string;
}

export interface Entry {
  name: string;
  title: string;
  description?: string;
  number?: number;
  tags?: string[];
  logo?: string;
  catchup?: { seconds: number };
  now?: Programme;
  next?: Programme;
  poster?: string;
  duration?: number;
  year?: number;
  rating?: number;
  age_rating?: string;
  /** The name of an entry in `series` of the same page. */
  series?: string;
  season?: number;
  episode?: number;
  free?: boolean;
}

export interface Page {
  channels: Entry[];
  films: Entry[];
  series?: Entry[];
  next?: string;
  /** The index has only what is free, because the viewer has not logged in. */
  only_free?: boolean;
}

/** Reads a page of the catalogue, and again at an interval while it is visible. A failure keeps the last page. */
export function usePage(path: string | undefined, seconds: number): { page?: Page; problem?: Problem } {
  const [state, setState] = useState<{ page?: Page; problem?: Problem }>({});
  useEffect(() => {
    if (!path) return;
    let timer = 0;
    let stopped = false;
    const read = async () => {
      let pause = seconds;
      try {
        const page: Page = await (await request(edgeURL(path))).json();
        setState({ page });
      } catch (error) {
        const problem = problemOf(error);
        setState((last) => ({ ...last, problem }));
        if (problem === "unreachable") pause = 5;
      }
      const wait = () => (timer = setTimeout(() => (document.hidden ? wait() : read()), 1000 * pause));
      if (!stopped) wait();
    };
    read();
    return () => {
      stopped = true;
      clearTimeout(timer);
    };
  }, [path, seconds]);
  return state;
}

/** Returns the URL of a poster or logo. One on another host is not loaded. */
export const imageURL = (path?: string) => (path?.match(/^\/[^/]/) ? edgeURL(path) : undefined);

export const clock = (date: string | number, seconds = false) =>
  new Date(date).toLocaleTimeString([], { timeStyle: seconds ? "medium" : "short" });

export function length(seconds: number): string {
  const minutes = Math.round(seconds / 60);
  if (seconds < 60) return `${Math.round(seconds)} s`;
  return minutes < 60 ? `${minutes} min` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

export const seasonName = (season = 0) => (season ? `Season ${season}` : "Specials");

/** Returns where an episode stands in its series, such as "S1 E2". */
export const placeOf = ({ season, episode }: Entry) =>
  [season ? `S${season}` : "Special", episode && `E${episode}`].filter(Boolean).join(" ");

/** Shows the poster of a video or a series. An upright one is shown whole, over its own blur. */
export function Poster({ poster, label }: { poster?: string; label?: string }) {
  const image = imageURL(poster);
  return (
    <div class="poster">
      <Icon name="video" />
      {image && <img src={image} alt="" loading="lazy" class="blur" />}
      {image && <img src={image} alt="" loading="lazy" />}
      {label && <small>{label}</small>}
    </div>
  );
}

/** Shows what is on a channel now, how far that is, and what follows. */
export function NowAndNext({ now, next }: Entry) {
  const start = Date.parse(now?.start ?? "");
  return (
    <div class="programmes">
      {now && (
        <>
          <p class="now">
            <time>{clock(now.start)}</time> <span>{now.title}</span>
          </p>
          <progress aria-label="Progress" value={Date.now() - start} max={Date.parse(now.end) - start} />
        </>
      )}
      {next && (
        <p class="dim">
          <time>{clock(next.start)}</time> <span>{next.title}</span>
        </p>
      )}
    </div>
  );
}
