// A profile's memory, and how two copies of it become one. The server has the same rule in internal/protocol/profile.

export interface Item {
  kind: "live" | "vod" | "series";
  name: string;
}

/** The latest change to an item. A removal stays as a tombstone, so that an older copy cannot bring the item back. */
export interface Change extends Item {
  /** Unix milliseconds, by the server's clock. */
  at: number;
  removed?: boolean;
  position?: number;
  duration?: number;
  finished?: boolean;
  series?: string;
}

/** Choices of tracks, as playback/tracks.ts writes them. */
export interface Languages {
  audio?: string;
  /** A choice, or "off". */
  subtitles?: string;
}

/** All of a memory, or some changes to one. */
export interface Memory {
  history?: Change[];
  favourites?: Change[];
  languages?: Languages & { at: number };
  /** The history up to this time has been deleted. */
  cleared?: number;
}

export const idOf = ({ kind, name }: Item) => `${kind}/${name}`;

/** Sorts the change that wins first. */
const latestFirst = (a: Change, b: Change) =>
  b.at - a.at ||
  Number(!!b.removed) - Number(!!a.removed) ||
  (b.position ?? 0) - (a.position ?? 0) ||
  (b.duration ?? 0) - (a.duration ?? 0);

/** Keeps the latest change of each item, as far as there is room. Channels may have room of their own. */
function latest(changes: Change[], room: { titles: number; gone: number; live?: number }): Change[] {
  const seen = new Set<string>();
  return changes.sort(latestFirst).filter((change) => {
    if (seen.has(idOf(change))) return false;
    seen.add(idOf(change));
    if (change.removed) return room.gone-- > 0;
    return change.kind === "live" && room.live !== undefined ? room.live-- > 0 : room.titles-- > 0;
  });
}

export function merge(a: Memory, b: Memory): Memory {
  const cleared = Math.max(a.cleared ?? 0, b.cleared ?? 0);
  const history = [...(a.history ?? []), ...(b.history ?? [])].filter(({ at }) => at > cleared);
  return {
    history: latest(history, { titles: 300, live: 50, gone: 100 }),
    favourites: latest([...(a.favourites ?? []), ...(b.favourites ?? [])], { titles: 200, gone: 100 }),
    languages: (b.languages?.at ?? 0) > (a.languages?.at ?? 0) ? b.languages : a.languages,
    cleared,
  };
}

/** A request has at most so many changes of each list. */
export const batch = 50;

/** Returns what one copy has that another lacks, in a size that fits a request, or undefined if that is nothing. */
export function news(mine: Memory, theirs: Memory): Memory | undefined {
  const newer = (list: "history" | "favourites") => {
    const known = new Map(theirs[list]?.map((change) => [idOf(change), change.at]));
    return (mine[list] ?? []).filter((change) => change.at > (known.get(idOf(change)) ?? 0)).slice(0, batch);
  };
  const history = newer("history");
  const favourites = newer("favourites");
  const languages = (mine.languages?.at ?? 0) > (theirs.languages?.at ?? 0) ? mine.languages : undefined;
  const cleared = (mine.cleared ?? 0) > (theirs.cleared ?? 0) ? mine.cleared : undefined;
  const any = history.length || favourites.length || languages || cleared;
  return any ? { history, favourites, languages, cleared } : undefined;
}

/** Corrects the times after `now`, which a clock has given that is `lead` ahead. They would win against later changes. */
export function notAfter(memory: Memory, now: number, lead: number): Memory {
  const corrected = (time = 0) => (time > now ? Math.min(time - lead, now) : time);
  const lower = <T extends { at: number }>(change: T) => ({ ...change, at: corrected(change.at) });
  return {
    history: memory.history?.map(lower),
    favourites: memory.favourites?.map(lower),
    languages: memory.languages && lower(memory.languages),
    cleared: corrected(memory.cleared),
  };
}
