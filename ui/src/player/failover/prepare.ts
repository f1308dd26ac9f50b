// Gets what the next visit needs if the page's address is dead by then: other edges, and a copy of the app.

import { fileURL, prefetch } from "../page/scripts.ts";
import { isWebKit } from "../playback/platform.ts";
import type { Playback } from "../playback/playback.ts";
import { subPath } from "../service/link.ts";
import { abortAfter, request } from "../service/problem.ts";
import { substitute } from "../service/site.ts";
import { language } from "../texts/texts.ts";
import { cacheName, keptSuffix } from "./kept.ts";
import { recall, remember, usable } from "./remembered.ts";

/** The milliseconds after which the list is requested again: usually, and after a failure. */
const refreshAfter = 3600_000;
const retryAfter = 300_000;

const main = fileURL("main.js");
const version = main.pathname + main.search;
const root = `${subPath}/`;
const home = `${subPath}/play/`;
let tried = -Infinity;

/** Call it while a title plays. It does nothing while the browser has a recent list. */
export async function prepare(playback: Playback) {
  const known = recall(subPath);
  const isRecent = Math.abs(Date.now() - known.at) < refreshAfter && known.version === version;
  // A substitute's list would lack the substitute.
  const isAway = substitute.until > 0 || version.endsWith(keptSuffix);
  if (isRecent || isAway || performance.now() - tried < retryAfter) return;
  tried = performance.now();
  try {
    const edges = await listBeside(playback.source.url);
    remember(subPath, { ...known, edges });
    if (edges.length) await keepApp(filesFor(playback));
    remember(subPath, { edges, at: Date.now(), version });
  } catch (error) {
    console.warn("The app is not prepared for an outage of this address.", error);
  }
}

async function listBeside(playlist: string) {
  const response = await request(new URL("weir-edges.json", playlist), { cache: "no-store" });
  return usable((await response.json()).edges);
}

/** The worker's copy needs these also when an embedded player renews it. */
const views = ["app.js", "app.css"];

/** The browser's cache has all of these by now, except perhaps the views for browsing. */
function filesFor({ native, shaka }: Playback) {
  const engine = native
    ? []
    : [...(shaka.value ? ["shaka.js"] : ["hls.js", "hls-formats.js"]), ...(isWebKit() ? ["webkit.js"] : [])];
  const shown = location.pathname.startsWith(home) ? views : [];
  return ["main.js", "main.css", "failover.js", "controls.js", "controls.css", `${language}.json`, ...engine, ...shown];
}

async function keepApp(files: string[]) {
  if (await startWorker().catch(() => false)) return store([...new Set([...files, ...views])]);
  for (const name of files) await prefetch(name);
}

/** It throws where the browser allows no worker, as over plain HTTP. */
async function startWorker() {
  const script = `${location.origin}${home}files/worker.js`;
  const other = await navigator.serviceWorker.getRegistration(root);
  const worker = other?.active ?? other?.waiting ?? other?.installing;
  // The root has the server's address and subscribers' links. Another site on this host may have its own worker there.
  return navigator.serviceWorker.register(script, { scope: worker && worker.scriptURL !== script ? home : root });
}

/** Replaces the worker's copy. The page comes last, so an interruption leaves the former copy whole. */
async function store(files: string[]) {
  const cache = await caches.open(cacheName(subPath));
  await noteRoot(cache);
  const query = main.search || `?v=${main.pathname.split("/").slice(-2)[0]}`;
  for (const name of files) {
    const file = await request(fileURL(name));
    if (!file.headers.get("Cache-Control")?.includes("immutable")) return; // The edge has been upgraded.
    await cache.put(new URL(name + query, main).href, file);
  }
  // This page has no token, and its script shows any view.
  const page = await fetch(home, { cache: "no-cache" });
  const html = await page.text();
  if (!html.includes(version)) return;
  await cache.put(home, new Response(html.replace(/\/files\/\w+\/main\.\w+/g, `$&${query}`), page));
  for (const key of await cache.keys()) {
    if (![query, ""].includes(new URL(key.url).search)) await cache.delete(key);
  }
}

/** Tells the worker whether the server's address leads to the app. The operator may have a page of their own there. */
async function noteRoot(cache: Cache) {
  const init = { method: "HEAD", headers: { Accept: "text/html" }, mode: "same-origin", cache: "no-store" } as const;
  const response = await fetch(root, { ...init, signal: abortAfter(10) }).catch(() => undefined);
  if (response?.url === location.origin + home) await cache.put(root, new Response());
  else await cache.delete(root);
}
