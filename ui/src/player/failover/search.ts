// Finds an address of the service that responds: the page's own, or else that of a remembered edge.

import { subPath } from "../service/link.ts";
import { abortAfter } from "../service/problem.ts";
import { sleep, substitute } from "../service/site.ts";
import { anonymous, proves, recall } from "./remembered.ts";

// All times are in seconds.
const deadline = 5;
/** The page's address has this head start on the remembered edges, and each of those on the next. */
const headStart = 0.5;
/** A proof holds for so long. The page searches again after half of that, and so returns to its own address. */
export const lease = 60;

/** Returns whether a host responds at all. An edge tells the time without a token or an origin, even when it is full. */
export const responds = (origin: string) =>
  fetch(`${origin}${subPath}/weir-time`, { ...anonymous, mode: "no-cors", signal: abortAfter(deadline) }).then(
    () => true,
    () => false,
  );

let searching: Promise<string | undefined> | undefined;
let renewal = 0;

/** Directs the page's requests to an address that responds, and returns that. Concurrent calls share one search. */
export function findSite(): Promise<string | undefined> {
  searching ??= search().then((origin) => {
    searching = undefined;
    clearTimeout(renewal);
    substitute.until = 0;
    if (origin && origin !== location.origin) {
      Object.assign(substitute, { origin, until: Date.now() + 1000 * lease });
      renewal = setTimeout(findSite, 500 * lease);
    }
    return origin;
  });
  return searching;
}

async function search(): Promise<string | undefined> {
  const candidates = [
    async () => (await responds(location.origin)) && location.origin,
    ...recall(subPath).edges.map((edge) => async () => (await proves(edge, abortAfter(deadline))) && edge.url),
  ];
  let found = (_origin: string) => {};
  const winner = new Promise<string>((resolve) => (found = resolve));
  const attempts = [];
  for (const candidate of candidates) {
    const attempt = candidate().then((origin) => void (origin && found(origin)));
    attempts.push(attempt);
    const origin = await Promise.race([winner, attempt, sleep(headStart)]);
    if (origin) return origin;
  }
  return Promise.race([winner, Promise.all(attempts).then(() => undefined)]);
}
