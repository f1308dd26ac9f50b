import { useEffect, useState } from "preact/hooks";
import { restoreLogin, updateCookie } from "../../service/cookie.ts";
import { service } from "../../service/service.ts";
import { household } from "../account/profiles.ts";

/** Keeps the cookie of the login up to date. It returns whether that may yet log the viewer in. */
export function useCookie(): boolean {
  const [restoring, setRestoring] = useState(true);
  const hasLogins = service.value?.login;
  useEffect(() => {
    if (hasLogins) restoreLogin().then(setRestoring);
  }, [hasLogins]);
  // The list tells a device that has come by a child's link so. It is read again every few minutes.
  const list = household.value;
  // biome-ignore lint/correctness/useExhaustiveDependencies: the device keeps the list with its login.
  useEffect(updateCookie, [list]);
  return !!hasLogins && restoring;
}
