// The row "Continue watching".

import { inBody } from "../../memory/inbody.ts";
import { isForgotten, toContinue, viewingOf, viewings } from "../../memory/memory.ts";
import { isAtEnd, parseReplay } from "../../memory/replays.ts";
import { type Entry, endpoint, idOf, type Reading, useAPI } from "../../service/api.ts";
import { useEntries } from "./lookup.ts";

/** More titles are looked up than a row shows, since some may be gone. Replays expire, and so have a share of their own. */
const lookedUp = { videos: 30, replays: 10, series: 30 };

/** Returns the last viewing of each series, if the viewer has finished that episode. */
function finishedSeries() {
  const seen = new Set<string>();
  return viewings().filter(({ series, finished }) => {
    if (!series || seen.has(series)) return false;
    seen.add(series);
    return finished;
  });
}

/** An event may have been ended just after the viewer had left it, so its device could not know that they saw it all. */
const hasRest = (entry: Entry) => !("replay" in entry && isAtEnd(viewingOf(entry)?.position ?? 0, entry.duration ?? 0));

/** Returns what the viewer has begun, and the new episodes of series that they had finished, latest first. */
export function useContinuing(): Reading<Entry[]> {
  const all = toContinue();
  const begun = useEntries([
    ...all.filter(({ name }) => !parseReplay(name)).slice(0, lookedUp.videos),
    ...all.filter(({ name }) => parseReplay(name)).slice(0, lookedUp.replays),
  ]);
  const finished = finishedSeries().slice(0, lookedUp.series);
  const ids = finished.map(idOf).join();
  const following = useAPI(ids ? inBody(endpoint("titles", { ids, following: 1 })) : undefined, 60);
  if (!begun.data) return begun;
  if (ids && !following.data && !following.problem) return {};

  const added = following.data?.titles.filter((entry) => !viewingOf(entry)?.finished && !isForgotten(entry)) ?? [];
  const lastSeen = (entry: Entry) =>
    (finished.find(({ series }) => series === entry.series) ?? viewingOf(entry))?.at ?? 0;
  const entries = [
    ...begun.data.filter(hasRest),
    ...added.filter((entry) => !begun.data?.some((other) => idOf(other) === idOf(entry))),
  ];
  return { data: entries.sort((a, b) => lastSeen(b) - lastSeen(a)) };
}
