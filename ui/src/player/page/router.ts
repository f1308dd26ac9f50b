// The page's URL says what it shows. A title has a path, and the other views are /play/ with a query.

import { signal } from "@preact/signals";
import { isTelevision, keyOf } from "../remote/keys.ts";
import { pageURL, subPath, type Title } from "../service/link.ts";

export const route = signal(new URL(location.href));

export const param = (name: string) => route.value.searchParams.get(name) ?? undefined;

/** Returns the title that a URL plays. */
export function routeTitle(url = route.value): Title | undefined {
  const [, , kind, name = ""] = url.pathname.slice(subPath.length).split("/");
  return kind === "live" || kind === "vod" ? { kind, name: decodeURIComponent(name) } : undefined;
}

const isView = ({ href }: { href: string }) => href.startsWith(`${location.origin}${subPath}/play/`);

/** How many of the app's views the history has before this one. */
export const depth = (): number => history.state?.depth ?? 0;

/** Browsers keep 50 entries, and that of a package's launcher has to stay among them. */
const deepestOnTelevision = 40;

/**
 * In a television's browser, Back is a step in the history. So a key or a click adds a spare entry for the same view,
 * and the step from there counts as the key. This is the view's depth while the page is at that entry.
 */
let spareAt: number | undefined;
/** The URLs at which views were left from their spare entry, by depth. Their own entry may have an earlier one. */
const leftAt = new Map<number, string>();

/** Whether the app has asked for a step back that the browser has yet to take. */
let stepping = false;

const noteSpare = () => (spareAt = history.state?.spare ? depth() : undefined);

function goBack(views: number) {
  stepping = true;
  history.go(spareAt === undefined ? -views : -views - 1);
}

export function navigate(to: string, { replace = false } = {}) {
  const url = new URL(to, location.href);
  if (replace || url.href === location.href || (isTelevision() && depth() >= deepestOnTelevision)) {
    history.replaceState(history.state, "", url.href);
  } else if (spareAt === undefined) {
    history.pushState({ depth: depth() + 1 }, "", url.href);
  } else {
    leftAt.set(spareAt, location.href);
    history.replaceState({ depth: depth() + 1 }, "", url.href);
  }
  noteSpare();
  route.value = url;
}

/** Returns to the view before. A viewer who came by a link goes to Home. */
export function back() {
  if (depth() > 0) goBack(1);
  else navigate(pageURL(), { replace: true });
}

/** Returns to the page before the app, if there is one. */
export const leaveHistory = () => goBack(depth() + 1);

/** Browsers skip an entry that no key or click has caused, so Back itself adds none. */
function addSpare(event: Event) {
  if (spareAt !== undefined || (event instanceof KeyboardEvent && keyOf(event) === "back")) return;
  history.pushState({ depth: depth(), spare: true }, "");
  noteSpare();
}

function followStep() {
  const fromSpare = spareAt === depth();
  const url = fromSpare ? route.value.href : leftAt.get(depth());
  leftAt.delete(depth());
  noteSpare();
  stepping = false;
  if (url) history.replaceState(history.state, "", url);
  if (fromSpare) pressBack();
  else if (spareAt === undefined) route.value = new URL(location.href);
}

/** If the key has only closed something, the page returns to the spare entry, so that the next step is a key too. */
function pressBack() {
  const view = route.value;
  const key = new KeyboardEvent("keydown", { key: "BrowserBack", bubbles: true, cancelable: true });
  const unused = (document.activeElement ?? document.body).dispatchEvent(key);
  if (unused) history.back();
  else if (!stepping && route.value === view) history.forward();
}

/** Follows links and the history without loading the page again. */
export function startRouter() {
  noteSpare();
  // A subscriber's link that is opened in this tab changes only the fragment.
  addEventListener("popstate", () => (location.hash.startsWith("#link=") ? location.reload() : followStep()));
  if (isTelevision() && window === top) for (const type of ["keydown", "click"]) addEventListener(type, addSpare, true);
  addEventListener("click", (event) => {
    const link = event.target instanceof Element && event.target.closest<HTMLAnchorElement>("a[href]:not([target])");
    const plain = !(event.defaultPrevented || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey);
    if (!link || !plain || !isView(link)) return;
    event.preventDefault();
    navigate(link.href, { replace: link.hasAttribute("data-replace") });
  });
}
