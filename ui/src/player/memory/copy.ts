// The device's copy of the present profile's memory. The app reads only this, so it needs no server to resume.

import { signal } from "@preact/signals";
import { account, subPath } from "../service/link.ts";
import { type Memory, merge } from "./merge.ts";

export interface Copy extends Memory {
  /** The milliseconds from the device's clock to the server's. */
  skew?: number;
  /** When the device has last read the server's, by its own clock. */
  readAt?: number;
  /** An edge has taken all changes. */
  sent?: boolean;
  /** The operator has turned the history off. */
  historyOff?: boolean;
}

export const profile = account?.profile ?? "main";

/** The start of the storage's keys for the copies of profiles. */
export const keyPrefix = `weir-memory${subPath}:`;

/** Tells links apart without keeping one, which a child's profile must not find in the storage. */
const checksum = (link: string) => [...link].reduce((sum, letter) => (131 * sum + letter.charCodeAt(0)) % 16777213, 0);

// Every subscriber has a profile "main". Other profiles have random IDs, and a child's link changes with its limit.
export const key = account
  ? keyPrefix + (profile === "main" ? `main-${checksum(account.link)}` : profile)
  : `weir-memory${subPath}`;

function stored(): Copy {
  try {
    const kept = JSON.parse(localStorage.getItem(key) ?? "{}");
    return { ...kept, ...merge(kept, {}) };
  } catch {
    return {}; // It is damaged, or the browser allows this page no storage.
  }
}

export const copy = signal(stored());

// Another tab has changed the copy, or could have while this page lay in the browser's history.
const reread = () => (copy.value = { ...copy.value, ...merge(copy.value, stored()) });
addEventListener("storage", (event) => event.key === key && reread());
addEventListener("pageshow", (event) => event.persisted && reread());

let dropped = false;

/** Stores nothing from now on. A response that arrives after a logout must not leave a copy behind. */
export function stopStoring() {
  dropped = true;
}

/** Keeps the main profile's copy for the subscriber's next link. */
export function moveCopy(link: string) {
  const [from, to] = [account?.link ?? link, link].map((one) => `${keyPrefix}main-${checksum(one)}`) as [
    string,
    string,
  ];
  const kept = localStorage.getItem(from);
  if (!kept || from === to) return;
  stopStoring();
  localStorage.removeItem(from);
  localStorage.setItem(to, kept);
}

/** Replaces fields of the copy. */
export function store(fields: Copy) {
  const next = { ...copy.peek(), ...fields };
  if (next.historyOff) next.history = [];
  copy.value = next;
  try {
    if (!dropped) localStorage.setItem(key, JSON.stringify(next));
  } catch {
    // Without storage the copy holds for this page.
  }
}

/** Makes a change. Its time is later than all in the copy, even if the clock has been set back. */
export function change(make: (at: number) => Memory) {
  const old = copy.peek();
  const times = [old.history?.[0]?.at, old.favourites?.[0]?.at, old.languages?.at, old.cleared];
  const at = Math.max(Date.now() + (old.skew ?? 0), ...times.map((time = 0) => time + 1));
  store({ ...merge(old, make(at)), sent: false });
}
