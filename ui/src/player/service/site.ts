// Where the page sends its requests: to its own address, or to a remembered edge while that address is dead.

import { loadPart } from "../page/scripts.ts";
import { takeOrFetch } from "./ahead.ts";

/** Whether the page's edge may send players to others. */
export const inCluster = () => "cluster" in document.documentElement.dataset;

/** Whether it had any when it sent the page. One may join while the page is open. */
export const hasPeers = () => document.documentElement.dataset.cluster === "";

/** Loads failover.js. Each caller declares the part that it uses, and the script is checked against all of them. */
export const loadFailover: <Part>() => Promise<Part> = loadPart<never>("failover");

/** The edge that stands in for the page's address. Its proof expires by the wall clock, since timers stop in standby. */
export const substitute = { origin: "", until: 0 };

/** Whether a URL is at the page's address, and any edge can serve it. Other edges may have the files of another release. */
const isMovable = (url: string) => url.startsWith(`${location.origin}/`) && !url.includes("/play/files/");

export const atOrigin = (url: string, origin: string) => url.replace(/^\w+:\/\/[^/]*/, origin);

/** Returns the URL to request now for one of the page's address. */
export const atSite = (url: string) =>
  Date.now() < substitute.until && isMovable(url) ? atOrigin(url, substitute.origin) : url;

export const sleep = (seconds: number) => new Promise<undefined>((done) => setTimeout(done, 1000 * seconds));

/** After so many seconds without a response, an edge may be dead. */
export const patience = 2;

/** With `onlyReads`, a POST may be repeated like a GET. */
export type Init = RequestInit & { onlyReads?: boolean };

/** A request that has failed or hangs. */
export interface Unanswered {
  /** The URL at the page's address, and the one that was requested for it. */
  url: string;
  sent: string;
  init: RequestInit;
  wanted: () => boolean;
  /** Whether it starts a stream. A browser does not tell if it was redirected to an edge that has just died. */
  starts: boolean;
}

/** What `send` uses of failover.js. */
export interface Repeater {
  repeat: (request: Unanswered) => Promise<Response | undefined>;
}

/**
 * Is fetch, but in a cluster a read that fails or hangs is repeated where that can help. A request that starts a stream
 * has `awaited`, which returns whether the player still waits for it.
 */
export function send(url: string, init: Init, awaited?: () => boolean): Promise<Response> {
  const sent = atSite(url);
  const first = takeOrFetch(sent, init);
  if (!inCluster() || (init.method && !init.onlyReads) || !isMovable(url)) return first;
  return new Promise((resolve, reject) => {
    let done = false;
    const ended = first.then(
      (response) => {
        done = true;
        resolve(response);
      },
      () => {}, // It is the result only if no repetition succeeds.
    );
    Promise.race([ended, sleep(patience)]).then(async () => {
      if (done) return;
      const failover = await loadFailover<Repeater>().catch(() => undefined);
      const wanted = () => !done && (awaited?.() ?? true);
      const response = await failover?.repeat({ url, sent, init, wanted, starts: !!awaited });
      if (response) resolve(response);
      else first.catch(reject);
    });
  });
}
