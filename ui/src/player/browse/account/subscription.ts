// What the subscriber has bought, and until when. The edge responds from its own copy.

import { endpoint, type Schema, useAPI } from "../../service/api.ts";
import { account } from "../../service/link.ts";
import type { Problem } from "../../service/problem.ts";
import { locale } from "../../texts/texts.ts";
import { household } from "./profiles.ts";

export type Subscription = Schema<"Subscription">;

/** Whether the device is in a child's profile. The length of its link tells that before the profiles have loaded. */
export const isChild = () => !!household.value?.child || /^\/s\/\w{28}$/.test(account?.link ?? "");

/** Whether a problem is that the subscription has expired or is suspended. */
export const isInactive = (problem?: Problem) => problem === "subscriber_expired" || problem === "subscriber_suspended";

/** Reads the subscription every so many seconds. A guest and a child have none. */
export const useSubscription = (seconds?: number) =>
  useAPI(account && !isChild() ? endpoint("account") : undefined, seconds);

/** Returns when the subscription ends: at its expiry, or with the last pass if it has only passes. */
export function endOf({ expires = Infinity, packages }: Subscription): number {
  const ends = packages.map(({ ends }) => ends ?? 0);
  return ends.length && ends.every(Boolean) ? Math.max(...ends) : expires;
}

let format: Intl.DateTimeFormat | undefined;

/** Returns the date and the time of day of Unix seconds. */
export function dateOf(seconds: number): string {
  format ??= new Intl.DateTimeFormat(`${locale}-u-nu-latn-ca-gregory`, {
    year: "numeric",
    month: "long",
    day: "numeric",
    hour: "numeric",
    minute: "2-digit",
  });
  return format.format(1000 * seconds);
}
