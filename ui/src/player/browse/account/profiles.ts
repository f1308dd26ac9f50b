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

/** Follows the edge's list, so that a lower age limit also reaches a television that is never turned off. */
export function useProfiles() {
  useEffect(() => {
    if (!account) return;
    loadProfiles();
    const timer = setInterval(() => document.hidden || loadProfiles(), 300_000);
    return () => clearInterval(timer);
  }, []);
}

async function loadProfiles() {
  if (service.value?.profiles === false) return forgetProfiles();
  try {
    setHousehold(await get(endpoint("profiles")));
  } catch (error) {
    // The operator has turned profiles off. After any other failure the device's copy stays in use.
    if (problemOf(error) === "unknown") forgetProfiles();
  }
}

/** A child's device keeps its list, since it would otherwise offer Log out in place of the PIN. */
function forgetProfiles() {
  if (!household.value?.child) setHousehold(undefined);
}
