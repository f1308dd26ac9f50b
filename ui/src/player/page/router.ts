// The page's URL says what it shows. A title has a path, and the other views are /play/ with a query.

import { signal } from "@preact/signals";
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

export function navigate(to: string, { replace = false } = {}) {
  const url = new URL(to, location.href);
  if (replace || url.href === location.href) history.replaceState({ depth: depth() }, "", url.href);
  else history.pushState({ depth: depth() + 1 }, "", url.href);
  route.value = url;
}

/** Returns to the view before. A viewer who came by a link goes to Home. */
export function back() {
  if (depth() > 0) history.back();
  else navigate(pageURL(), { replace: true });
}

/** Follows links and the history without loading the page again. */
export function startRouter() {
  addEventListener("popstate", () => {
    // A subscriber's link that is opened in this tab changes only the fragment.
    if (location.hash.startsWith("#link=")) location.reload();
    else route.value = new URL(location.href);
  });
  addEventListener("click", (event) => {
    const link = event.target instanceof Element && event.target.closest<HTMLAnchorElement>("a[href]:not([target])");
    const plain = !(event.defaultPrevented || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey);
    if (!link || !plain || !isView(link)) return;
    event.preventDefault();
    navigate(link.href, { replace: link.hasAttribute("data-replace") });
  });
}
