// Over plain HTTP there is no service worker, so a cluster's page stays fresh in the browser's cache. It has a stamp then.

import { abortAfter } from "../service/problem.ts";

/** Loads the page again if the edge now has another release or other settings. */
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
