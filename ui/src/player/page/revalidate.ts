// Replaces a page that is outdated.

import { abortAfter } from "../service/problem.ts";

/**
 * Loads the page again if the edge now has another release or other settings. Over plain HTTP there is no service
 * worker, so a cluster's page stays fresh in the browser's cache. It has a stamp then.
 */
export async function revalidatePage() {
  const { stamp } = document.documentElement.dataset;
  // A reload has asked the edge. Another could go on for ever between edges of two releases.
  if (!stamp || performance.navigation.type === 1) return;
  const { href } = location;
  try {
    const response = await fetch(href, { cache: "no-cache", signal: abortAfter(10) });
    if (response.status > 404 || (await response.text()).includes(stamp)) return;
    history.replaceState(history.state, "", href); // The player removes a video's start from the URL.
    location.reload();
  } catch {
    // The page's address is dead, which is what the copy is for.
  }
}

/** Loads the page again, once in a tab, if its policy blocks media that the edge now allows, as from a new CDN. */
export async function renewPolicy({ effectiveDirective, originalPolicy }: SecurityPolicyViolationEvent) {
  const key = "weir-policy";
  try {
    if (!/^(connect|media)/.test(effectiveDirective) || sessionStorage.getItem(key) === originalPolicy) return;
    const { headers } = await fetch(location.href, { method: "HEAD", cache: "no-store" });
    const policy = headers.get("Content-Security-Policy");
    if (!policy?.includes("connect-src *") || policy.includes(originalPolicy)) return;
    sessionStorage.setItem(key, originalPolicy);
    location.reload();
  } catch {
    // Without storage, the page could reload for ever between edges that differ.
  }
}
