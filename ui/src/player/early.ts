// The script that the edge writes into a title's page. On a slow connection, each response waits behind all that were
// requested before it. So this script sets their order: the multivariant playlist, main.js, the playlists of the lowest
// variant, and then the engine. The page can thus request media while the engine loads. A wrong guess costs only
// these playlists.

import { obeyingURL } from "./ceiling/ceiling.ts";
import { hasMediaSource } from "./playback/platform.ts";
import { withSession } from "./playback/session.ts";
import { lowestVariant } from "./playback/variants.ts";
import { isTelevision } from "./remote/keys.ts";
import { isWaiting, requestAhead } from "./service/ahead.ts";
import { prefixOf, storedAccount } from "./service/credential.ts";

/** The waits, in round trips. The edge sends a script at once, but may have to fetch a playlist, which should be first. */
const waits = { beforeMain: 0.1, beforeEngine: 0.3, forPlaylist: 2 };

const files = document.currentScript?.dataset.files ?? "";
const subPath = new URL(`${files}../../..`, location.href).pathname.slice(0, -1);

async function requestPlaylists() {
  // Native players and televisions take other URLs, and a subscriber's link in the fragment is about to replace the stored one.
  if (!hasMediaSource() || isTelevision() || location.hash.startsWith("#link=")) return;
  const [, , kind, name] = location.pathname.slice(subPath.length).split("/");
  const root = location.origin + subPath + prefixOf(storedAccount(subPath));
  const url = withSession(obeyingURL(`${root}/${kind}/${name}/index.m3u8`));
  const top = (await requestAhead(url)).clone();
  const text = await top.text();
  if (!top.ok || !isWaiting(url)) return;
  for (const playlist of lowestVariant(text, top.url).playlists) requestAhead(withSession(playlist));
}

function preload(rel: string, name: string) {
  const properties = { rel, as: "script", href: files + name, fetchPriority: "high" };
  document.head.append(Object.assign(document.createElement("link"), properties));
}

function wait(roundTrips: number) {
  const [page] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
  const roundTrip = page ? page.responseStart - page.requestStart : 0;
  return new Promise((resolve) => setTimeout(resolve, roundTrips * roundTrip));
}

async function preloadEngine(playlists: Promise<unknown>) {
  // A channel on demand may have to start first.
  await Promise.race([playlists.then(() => wait(waits.beforeEngine)), wait(waits.forPlaylist)]);
  if (!("weirModules" in window)) preload("preload", "hls.js"); // Once main.js runs, it loads what it needs.
}

preloadEngine(requestPlaylists().catch(() => {})); // main.js gets the same failure, and handles it.
wait(waits.beforeMain).then(() => preload("modulepreload", "main.js"));
// During an upgrade, start.js may be requested from an edge that lacks it.
addEventListener("DOMContentLoaded", () => import(`${files}main.js`));
