import { useEffect, useState } from "preact/hooks";
import { inBody } from "../../memory/inbody.ts";
import type { Item } from "../../memory/memory.ts";
import { parseReplay } from "../../memory/replays.ts";
import { type Entry, endpoint, get, idOf, type Reading } from "../../service/api.ts";
import { type Problem, problemOf } from "../../service/problem.ts";
import { replayOn } from "./replays.ts";

/** What the edge said last of each ID. A title that is gone has no entry. */
const known = new Map<string, Entry | undefined>();

/** So many of the longest names fit 8 kB, beyond which nginx writes a body to its disk. */
const perRequest = 30;
/** Each replay needs a request of its own, and so many are under way at most. */
const atOnce = 10;

async function lookUpTitles(ids: string[]) {
  for (let from = 0; from < ids.length; from += perRequest) {
    const some = ids.slice(from, from + perRequest);
    const { titles } = await get(inBody(endpoint("titles", { ids: some.join() })));
    for (const id of some) known.set(id, undefined);
    for (const title of titles) known.set(idOf(title), title);
  }
}

async function lookUp(ids: string[]) {
  const spanOf = (id: string) => parseReplay(id.replace("vod/", ""));
  const titleOf = (id: string) => (spanOf(id) ? `live/${spanOf(id)?.channel}` : id);
  await lookUpTitles([...new Set(ids.map(titleOf))]);
  const lookUpReplay = async (id: string) => {
    const span = spanOf(id);
    const channel = known.get(titleOf(id));
    if (span) known.set(id, channel && (await replayOn(channel, span.start)));
  };
  for (let from = 0; from < ids.length; from += atOnce)
    await Promise.all(ids.slice(from, from + atOnce).map(lookUpReplay));
}

/** Returns the titles that the device remembers by name, without those that were removed or have left the package. */
export function useEntries(items: Item[]): Reading<Entry[]> {
  const ids = items.map(idOf);
  const list = ids.join();
  const [{ problem }, setOutcome] = useState<{ problem?: Problem }>({});
  useEffect(() => {
    if (!list) return;
    const read = () =>
      lookUp(list.split(",")).then(
        () => setOutcome({}),
        (error) => setOutcome({ problem: problemOf(error) }),
      );
    read();
    const timer = setInterval(() => document.hidden || read(), 60_000);
    return () => clearInterval(timer);
  }, [list]);
  const entries = ids.flatMap((id) => known.get(id) ?? []);
  return { data: entries.length > 0 || ids.every((id) => known.has(id)) ? entries : undefined, problem };
}
