// The service worker. It serves the copy of the app that failover/prepare.ts has stored, but only while the page's address
// is dead, so it never holds a viewer at an old release. It has no main.js, and may import none of its modules.

import { cacheName, keptSuffix } from "../failover/kept.ts";

// TypeScript cannot load the types of workers beside those of pages.
interface FetchEvent {
  request: Request;
  respondWith(response: Promise<Response>): void;
}
interface InstallEvent {
  addRoutes?(routes: object[]): Promise<void>;
  waitUntil(done: unknown): void;
}
declare const self: {
  registration: ServiceWorkerRegistration;
  skipWaiting(): void;
  oninstall: (event: InstallEvent) => void;
  onfetch: (event: FetchEvent) => void;
};

/** The milliseconds that a page may take, and then a request for the time, before the address counts as dead. */
const patience = 1500;

const subPath = new URL("../..", location.href).pathname.slice(0, -1);
const root = location.origin + subPath;
const home = `${root}/play/`;

/** The root, a link with the code of a subscriber or of a child, and the paths that the edge keeps for the app. */
const entrances = /^\/($|s\/(\w{14}){1,2}\/?$|play($|\/)|embed\/)/;

/** When the worker last led a viewer to Home, who then need not wait a second time. */
let redirected = -Infinity;

self.oninstall = (event) => {
  self.skipWaiting();
  // Where the browser has such routes, media do not even wake the worker.
  const routes = [
    { condition: { requestMode: "navigate" }, source: "fetch-event" },
    { condition: { urlPattern: { pathname: "*", search: `*${keptSuffix}` } }, source: "fetch-event" },
    { condition: { requestMode: "cors" }, source: "network" },
    { condition: { requestMode: "no-cors" }, source: "network" },
  ];
  event.waitUntil(event.addRoutes?.(routes).catch(() => undefined));
};

self.onfetch = (event) => {
  const { request } = event;
  if (request.method !== "GET" || !request.url.startsWith(`${root}/`)) return;
  const path = new URL(request.url).pathname.slice(subPath.length);
  if (path.startsWith("/play/files/")) {
    if (request.url.endsWith(keptSuffix)) event.respondWith(file(request.url.slice(0, -keptSuffix.length)));
  } else if (request.mode === "navigate" && entrances.test(path)) {
    event.respondWith(open(request, path));
  }
};

const kept = (url: string) =>
  caches.match(url, { cacheName: cacheName(subPath), ignoreVary: true }).catch(() => undefined);

async function file(url: string) {
  const response = (await kept(url)) ?? (await fetch(url));
  // A new response has the request's URL, from which main.js takes the suffix for the other files.
  return new Response(response.body, response);
}

async function open(request: Request, path: string): Promise<Response> {
  if (path === "/" && !(await kept(`${root}/`))) return fetch(request);
  const isPage = /^\/(play|embed)/.test(path);
  const controller = new AbortController();
  // A worker's request has no destination, so the edge tells a browser from an IPTV app by this field.
  const headers = new Headers(request.headers);
  headers.set("Upgrade-Insecure-Requests", "1");
  // The root may have become another site's, whose request stays as it is.
  const coming = path === "/" ? fetch(request) : fetch(request, { headers, signal: controller.signal });
  if (isPage) coming.then(retireIfUnwanted, () => {});
  if (path === "/") coming.then(leaveRootIfTaken, () => {});
  const dead = performance.now() - redirected < patience || !(await isAlive(coming, controller.signal));
  const page = dead && (await kept(home));
  if (!page) return coming;
  controller.abort(); // The browser's cache would make the next visit wait for this request.
  if (isPage) return new Response((await page.text()).replace(/\.(js|css)\?v=\w+/g, `$&${keptSuffix}`), page);
  // The edge would redirect in the same way.
  redirected = performance.now();
  const code = path.split("/")[2];
  return Response.redirect(code ? `${home}#link=${code}` : home + new URL(request.url).search);
}

/** Returns whether the address responds. An origin's own page at the root may just be slow. */
async function isAlive(coming: Promise<Response>, signal: AbortSignal): Promise<boolean> {
  const timeout = () => new Promise((done) => setTimeout(done, patience));
  try {
    if (await Promise.race([coming, timeout()])) return true;
    return !!(await Promise.race([coming, fetch(`${root}/weir-time`, { signal }), timeout()]));
  } catch {
    return false;
  }
}

/** The app only redirects at the root, so a page there is the operator's. */
async function leaveRootIfTaken({ ok }: Response) {
  if (ok) await (await caches.open(cacheName(subPath))).delete(`${root}/`);
}

/** The edge has left its cluster, serves no player any more, or runs a release without this worker. */
async function retireIfUnwanted({ ok, status, headers }: Response) {
  const isFinal = ok || status === 403 || status === 404;
  if (!isFinal || headers.get("Content-Security-Policy")?.includes("worker-src")) return;
  await caches.delete(cacheName(subPath));
  await self.registration.unregister();
}
