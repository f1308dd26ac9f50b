// Leads a viewer whom the edge refuses to the login, which is in browse/account.

import { signal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { forgetDevice } from "../memory/memory.ts";
import { account, cookiePath, pageURL, reloadIfAccountChanged, setAccount } from "../service/link.ts";
import type { Problem } from "../service/problem.ts";
import { service } from "../service/service.ts";
import { t } from "../texts/texts.ts";

/** The login shows instead of what the URL names, and that follows it. */
export const needsLogin = signal(false);

/** Another site could cover an iframe's form with its own. */
export const offersLogin = () => window === top && !!service.value?.login;

/** Whether another tab has written to the storage, as it does when it has replaced the subscriber's link. */
let storageChanged = false;
addEventListener("storage", () => {
  storageChanged = true;
  if (needsLogin.value) reloadIfAccountChanged(); // The refusal has come before the other tab had the new link.
});

/** Replaces the page with the login if that solves a problem. It returns whether to hold the problem's message back. */
export function useLogin(problem: Problem): boolean {
  const helps = problem === "token_missing" || problem === "subscriber_unknown";
  const offered = helps && offersLogin();
  useEffect(() => {
    if (offered && storageChanged) reloadIfAccountChanged();
    if (offered) needsLogin.value = true;
  }, [offered]);
  return offered || (helps && !service.value);
}

/** A child cannot log out, since that would end the age limit without the PIN. */
export function LogOut() {
  if (account?.household?.child) return null;
  const logOut = () => {
    forgetDevice();
    // The next page removes the cookie too, but a viewer may close the tab before that has loaded.
    const headers = { "Content-Type": "application/json" };
    fetch(`${cookiePath}/forget`, { method: "POST", headers, keepalive: true }).catch(() => {});
    setAccount(undefined, pageURL());
  };
  return (
    <button type="button" onClick={logOut}>
      {t("account.logOut")}
    </button>
  );
}
