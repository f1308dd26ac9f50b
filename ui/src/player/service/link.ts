// The viewer's link: its token or their subscription, and the URLs that carry it.

import { version } from "../page/scripts.ts";
import { linkedPreference } from "../playback/preference.ts";
import { type Account, accountKeyOf, prefixOf, storedAccount, token } from "./credential.ts";

export type Kind = "live" | "vod";

/** A channel or a video. */
export interface Title {
  kind: Kind;
  name: string;
}

/** What a proxy has put before the edge's own paths, such as "/tv". This script lies below /play/files/. */
export const subPath = new URL(version ? "../../.." : "../..", import.meta.url).pathname.slice(0, -1);

/** Whether the link asks for DASH. HLS starts sooner, and stays closer to live. */
export const wantsDASH = new URLSearchParams(location.search).get("format") === "dash";

const accountKey = accountKeyOf(subPath);

export const keptAccount = () => storedAccount(subPath);

/** Where cookie.ts has the edge keep a copy of the login, and the storage's key for what that copy is. */
export const cookiePath = `${subPath}/play/login`;
export const cookieKey = `weir-cookie${subPath}`;

/** Makes that copy void until it is replaced. So a logout or a child's profile holds even if no edge responds. */
export function voidCookie() {
  localStorage.setItem(cookieKey, "void");
  // biome-ignore lint/suspicious/noDocumentCookie: old browsers have no Cookie Store.
  document.cookie = `weir-login-void=1;Path=${cookiePath};Max-Age=34560000`;
}

/** Logs in a subscriber by the link that the edge passes on in the fragment. Only the PIN leaves a child's profile. */
function linkedAccount(): Account | undefined {
  const code = /^#link=(\w+)$/.exec(location.hash)?.[1];
  if (!code) return undefined;
  const link = `/s/${code}`;
  const kept = keptAccount();
  const linked = kept?.link === link || kept?.household?.child ? kept : { name: "", link };
  try {
    localStorage.setItem(accountKey, JSON.stringify(linked));
    if (linked !== kept) voidCookie();
    history.replaceState(null, "", location.pathname + location.search);
  } catch {
    // Without storage the fragment stays, so that a reload works.
  }
  return linked;
}

/** The subscriber, unless the page's URL has a token. */
export const account = token ? undefined : (linkedAccount() ?? keptAccount());

/** Logs a subscriber in or out, and loads the page again, or else that of a URL. */
export function setAccount(next: Account | undefined, url?: string) {
  if (next) localStorage.setItem(accountKey, JSON.stringify(next));
  else localStorage.removeItem(accountKey);
  voidCookie();
  if (url) history.replaceState(history.state, "", url);
  location.reload();
}

const isStillKept = () => {
  const kept = keptAccount();
  return kept?.link === account?.link && kept?.profile === account?.profile;
};

/** Adds to what the device keeps of the subscriber, unless another tab has changed who that is. */
export function keepAccount(more: Partial<Account>) {
  if (account && isStillKept()) localStorage.setItem(accountKey, JSON.stringify({ ...account, ...more }));
}

/** A page that the browser has kept for its Back button must not return a child to an adult's profile. */
export function reloadIfAccountChanged() {
  if (!token && !isStillKept()) location.reload();
}

/** Nor must another tab stay in an adult's profile once the device has entered a child's. */
export function followChildsProfile({ key }: StorageEvent) {
  if (key === accountKey && keptAccount()?.household?.child) reloadIfAccountChanged();
}

/** Returns the URL of a path of the edge. */
export function edgeURL(path: string): string {
  return location.origin + subPath + prefixOf(account) + path;
}

export type Params = Record<string, string | number | undefined>;

/** Returns a query with its question mark, without the parameters that are empty. */
export function queryOf(params: Params): string {
  const given = Object.entries(params).filter(([, value]) => value !== undefined && value !== "");
  return given.length ? `?${new URLSearchParams(given.map(([name, value]) => [name, String(value)]))}` : "";
}

/** Returns the URL of a title's page, or else of the view that the parameters name. */
export function pageURL(title?: Title, params: Params = {}): string {
  const path = title ? `${title.kind}/${encodeURIComponent(title.name)}` : "";
  const query = queryOf({
    ...(token && { token }),
    ...(wantsDASH && { format: "dash" }),
    ...(linkedPreference && { latency: linkedPreference }),
    ...params,
  });
  const credential = /[#&]licence_(header|query)\./.test(location.hash) ? location.hash : "";
  return `${subPath}/play/${path}${query}${credential}`;
}

/** The paths that the token opens, each with all below it. The edge checks them: here they only say whether to offer Home. */
const paths = ((): string[] => {
  try {
    const payload = atob(token?.split(".")[1]?.replace(/-/g, "+").replace(/_/g, "/") ?? "");
    const claims = JSON.parse(new TextDecoder().decode(Uint8Array.from(payload, (c) => c.charCodeAt(0))));
    return [claims.path].flat().map((path: string) => path.replace(/\/?$/, "/"));
  } catch {
    return ["/"]; // There is no token, or one without paths.
  }
})();

/** Whether the link is for more than one title. */
export const linkHasMore = paths.length > 1 || paths.some((path) => path.split("/").length < 4);
