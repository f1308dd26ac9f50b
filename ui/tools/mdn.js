// Looks features up in MDN's browser compatibility data.

import data from "@mdn/browser-compat-data" with { type: "json" };
import { oldest } from "./browsers.js";

export const { api, css, javascript } = data;

/** The interfaces, built-in objects and global functions, by name. Those of Intl are among them. */
export const owners = Object.assign(Object.create(null), javascript.builtins.Intl, api, javascript.builtins);

/** Returns the features directly below one, as pairs of name and feature. */
export const children = (feature) => Object.entries(feature ?? {}).filter(([name]) => name !== "__compat");

/** Returns the features at any depth below one. */
export const descendants = (feature) => children(feature).flatMap((child) => [child, ...descendants(child[1])]);

/** Returns those of the oldest browsers that lack a feature, or "". One with a prefix counts if `prefixed` says so. */
export function lacking(feature, prefixed = false) {
  const support = feature?.__compat?.support;
  if (!support) return "";
  const number = (version) => Number.parseFloat(`${version}`.replace("≤", ""));
  const has = (browser, version) =>
    [support[browser]]
      .flat()
      .filter((entry) => !entry.flags && !entry.alternative_name && (prefixed || !entry.prefix))
      .some((entry) => number(entry.version_added) <= version && !(number(entry.version_removed) <= version));
  return Object.entries(oldest)
    .filter(([browser, version]) => !has(browser, version))
    .map((browser) => browser.join(" "))
    .join(" and ");
}
