// What a viewer shows to the edge: the token of the page's URL, or else the link of a subscriber. early.ts has a copy.

import type { components } from "../../viewerapi.d.ts";

export const token = new URLSearchParams(location.search).get("token");

/** A subscriber who has logged in. Their link is a prefix of paths. */
export interface Account {
  name: string;
  link: string;
  /** The ID of the profile that they have chosen on this device. */
  profile?: string;
  /** Their profiles, as the edge listed them last. */
  household?: components["schemas"]["Profiles"];
}

/** Services below different paths of one host share the browser's storage. */
export const accountKeyOf = (subPath: string) => `weir-account${subPath}`;

export function storedAccount(subPath: string): Account | undefined {
  try {
    const kept: Account = JSON.parse(localStorage.getItem(accountKeyOf(subPath)) ?? "");
    return /^\/s\/\w+$/.test(kept.link) ? kept : undefined;
  } catch {
    return undefined; // There is none, or the browser allows this page no storage.
  }
}

/** Returns what precedes the edge's paths. The token is in the path, where relative URIs inherit it. */
export const prefixOf = (account?: Account) => (token ? `/t/${encodeURIComponent(token)}` : (account?.link ?? ""));
