// Repeats a request that has failed or hangs. The first one stays open, since a channel on demand may just be opening.

import { abortAfter } from "../service/problem.ts";
import { atSite, patience, sleep, type Unanswered } from "../service/site.ts";
import { findSite } from "./search.ts";

/** With their pauses, so many repetitions outlast the time that gossip takes to notice a dead edge. */
const maxRepetitions = 6;

/** Returns a response, or undefined if the first request has to decide. */
export async function repeat({ url, sent, init, wanted, starts }: Unanswered): Promise<Response | undefined> {
  for (let round = 0; round < maxRepetitions && wanted(); round++) {
    if (!(await findSite()) || !wanted()) break;
    if (!starts) return atSite(url) === sent ? undefined : within(20, url, init);
    const pause = sleep((0.25 + Math.random() / 2) * (round + 1));
    const response = await within(patience + round / 2, url, init);
    if (response) return response;
    await pause;
  }
  return undefined;
}

/** Returns the response if it begins within so many seconds. */
async function within(seconds: number, url: string, init: RequestInit) {
  const controller = new AbortController();
  const abort = () => controller.abort();
  const timer = setTimeout(abort, 1000 * seconds);
  abortAfter(20).onabort = abort; // for the body
  // The browser's cache would make it wait for the first request.
  const options = { ...init, cache: "no-store", signal: controller.signal } as const;
  const response = await fetch(atSite(url), options).catch(() => undefined);
  clearTimeout(timer);
  return response;
}
