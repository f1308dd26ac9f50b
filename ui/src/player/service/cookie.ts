// Keeps a copy of the device's login in a cookie of the edge. Safari erases a page's storage after seven days of use
// without a visit, and an app on the home screen starts without it, but both keep the cookies that a server has set.
// The storage decides: the cookie follows it, and counts only when the storage is gone. The first frame needs none of this.

import { account, cookieKey, cookiePath, keptAccount, setAccount, voidCookie } from "./link.ts";
import { abortAfter } from "./problem.ts";

/** Each renewal gives the cookie its whole lifetime again. */
const today = () => Math.floor(Date.now() / 86_400_000);

/** The storage notes only this, since a child's profile must not find the parent's link there. */
const checksum = (text: string) => [...text].reduce((sum, letter) => (131 * sum + letter.charCodeAt(0)) % 16777213, 0);

const usesCookie = () => window === top && !new URLSearchParams(location.search).get("token");

/** The edge is away, or the browser allows this page no storage. */
const warn = (error: unknown) => console.warn("Only the page's storage keeps the login.", error);

async function post(action: string, body = "{}") {
  const headers = { "Content-Type": "application/json" };
  const response = await fetch(`${cookiePath}/${action}`, { method: "POST", headers, body, signal: abortAfter(5) });
  if (!response.ok) throw new Error(`${action} has the status ${response.status}`);
  return response;
}

/** An adult's list of profiles is too long for a cookie, and the edge sends it again. */
function copyOfLogin() {
  const kept = keptAccount();
  return kept && JSON.stringify({ ...kept, household: kept.household?.child ? kept.household : undefined });
}

async function follow() {
  const copy = copyOfLogin();
  const note = copy ? `${today()} ${checksum(copy)}` : null;
  if (localStorage.getItem(cookieKey) === note) return;
  await post(copy ? "keep" : "forget", copy);
  if (copyOfLogin() !== copy) {
    // The login has changed meanwhile, and the response has made the former one valid.
    voidCookie();
    return follow();
  }
  if (note) localStorage.setItem(cookieKey, note);
  else localStorage.removeItem(cookieKey);
}

/** Has the edge set or remove the cookie, unless that is up to date. After a failure the next call tries again. */
export function updateCookie() {
  if (usesCookie()) follow().catch(warn);
}

/** Loads the page again with the cookie's login, if the storage has been erased. It returns whether it does. */
export async function restoreLogin(): Promise<boolean> {
  try {
    // After a logout the storage has a note until the cookie is gone.
    if (account || !usesCookie() || localStorage.getItem(cookieKey)) return false;
    const response = await post("restore");
    if (response.status !== 200) return false;
    const restored = await response.json();
    if (keptAccount())
      location.reload(); // Another tab has logged in meanwhile.
    else setAccount(restored);
    return true;
  } catch (error) {
    warn(error);
    return false;
  }
}
