// Whether a channel plays close to live or with a buffer against stalls.

import { signal } from "@preact/signals";

/** With "auto", the player finds the latency that the line allows. */
export type Preference = "auto" | "lowest" | "steady";

export const preferences: Preference[] = ["auto", "lowest", "steady"];

const parse = (text: string | null | undefined) => preferences.find((name) => name === text);

const key = "weir-latency";

function kept(): Preference | undefined {
  try {
    return parse(localStorage.getItem(key));
  } catch {
    return undefined; // The browser allows this page no storage.
  }
}

/** What the page's URL asks for. */
export const linkedPreference = parse(new URLSearchParams(location.search).get("latency"));

/** The viewer's choice, or else the link's, or else the operator's, which the edge has written into the page. */
export const preference = signal<Preference>(
  kept() ?? linkedPreference ?? parse(document.documentElement.dataset.latency) ?? "auto",
);

/** Puts the viewer's choice in force, and keeps it for other channels. */
export function choosePreference(text: string) {
  const chosen = parse(text);
  if (!chosen) return;
  preference.value = chosen;
  try {
    localStorage.setItem(key, chosen);
  } catch {
    // Without storage the choice holds for this page.
  }
}
