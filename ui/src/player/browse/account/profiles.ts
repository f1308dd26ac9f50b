// The subscriber's profiles. The device keeps the list with the account, for when the origins are away.

import { signal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { endpoint, get, type Schema } from "../../service/api.ts";
import { account, keepAccount, pageURL, setAccount } from "../../service/link.ts";
import { problemOf } from "../../service/problem.ts";
import { service } from "../../service/service.ts";

export type Profile = Schema<"Profile">;
type Household = Schema<"Profiles">;

/** The profile that every subscriber has. */
export const mainID = "main";

export const household = signal(account?.household);

export const isChilds = (profile?: Profile) => profile?.age_limit !== undefined;

export function currentProfile(): Profile | undefined {
  const { profiles = [], child } = household.value ?? {};
  return child ? profiles[0] : profiles.find(({ id }) => id === (account?.profile ?? mainID));
}

/** Whether there is another profile than the present one. */
export const mayChoose = () => !!household.value && (household.value.child || household.value.profiles.length > 1);

/** Whether the device has yet to choose among several profiles, or has one that was removed. */
export const mustChoose = () =>
  window === top && !!household.value && (!currentProfile() || (!account?.profile && mayChoose()));

/** Makes a profile this device's. With a child's, the device forgets all other links, so only the PIN leads back. */
export function enter(profile: Profile, url = pageURL()) {
  const all = household.value;
  const kept = all && isChilds(profile) ? { ...all, child: true, profiles: [profile] } : all;
  setAccount({ name: account?.name ?? "", link: profile.link, profile: profile.id, household: kept }, url);
}

/** Takes the edge's list. A profile's link changes with its age limit. */
export function setHousehold(list: Household | undefined) {
  household.value = list;
  const profile = currentProfile();
  const changed = profile && (profile.link !== account?.link || profile.id !== (account?.profile ?? mainID));
  if (changed) enter(profile, location.href);
  else keepAccount({ household: list });
}

/** When this page has last read the list. An opening always reads it, which shares the edge's read of the memory. */
let listedAt = 0;

/** Whether the list is recent enough for a return from a title. Any profile but the first may get a lower age limit. */
function copyWillDo() {
  const profile = currentProfile();
  if (!profile || mustChoose()) return false;
  const minutes = Math.abs(Date.now() - listedAt) / 60_000;
  return minutes < (profile.id === mainID ? 360 : 1);
}

/**
 * Follows the edge's list, so that a lower age limit also reaches a television that is never turned off. A view that
 * shows the profiles always reads them.
 */
export function useProfiles(shown: boolean) {
  const offered = service.value?.profiles !== false;
  useEffect(() => {
    if (!account) return;
    if (!offered) return forgetProfiles();
    if (shown || !copyWillDo()) loadProfiles();
    const timer = setInterval(() => document.hidden || loadProfiles(), 300_000);
    return () => clearInterval(timer);
  }, [shown, offered]);
}

async function loadProfiles() {
  const before = household.value;
  try {
    const list = await get(endpoint("profiles"));
    if (household.value === before) setHousehold(list); // Else an edit has overtaken this read.
    listedAt = Date.now();
  } catch (error) {
    // The operator has turned profiles off. After any other failure the device's copy stays in use.
    if (problemOf(error) === "unknown") forgetProfiles();
  }
}

/** A child's device keeps its list, since it would otherwise offer Log out in place of the PIN. */
function forgetProfiles() {
  if (!household.value?.child) setHousehold(undefined);
}
