// What the app remembers of a viewer. A component that reads it is rendered again when it changes.

import { computed } from "@preact/signals";
import { change, copy, key, keyPrefix, profile, stopStoring, store } from "./copy.ts";
import { type Item, idOf, type Languages, type Memory } from "./merge.ts";
import { sendSoon } from "./sync.ts";

export type { Item };

export interface Viewing extends Item {
  /** Unix milliseconds. */
  at: number;
  /** Seconds. A channel's position is the Unix seconds at which the viewer stood behind live, or else 0. */
  position: number;
  /** Seconds. That of a channel is the time that the viewer has lately spent on it. */
  duration: number;
  finished: boolean;
  series?: string;
}

const history = computed(() => {
  const present = copy.value.history?.filter(({ removed }) => !removed);
  return new Map(present?.map((item) => [idOf(item), { position: 0, duration: 0, finished: false, ...item }]));
});

/** Returns the history, latest first. */
export const viewings = (): Viewing[] => [...history.value.values()];

/** Returns the history with its removals, latest first. */
export const historyChanges = () => copy.value.history ?? [];

export const viewingOf = (item: Item): Viewing | undefined => history.value.get(idOf(item));

/** Returns the videos that are not finished, latest first. Of a series, only the latest episode counts. */
export function toContinue(): Viewing[] {
  const seen = new Set<string>();
  return viewings().filter(({ kind, series, finished }) => {
    if (kind !== "vod" || (series && seen.has(series))) return false;
    if (series) seen.add(series);
    return !finished;
  });
}

/** Whether the viewer has removed a title from the history. */
export const isForgotten = (item: Item) => copy.value.history?.some((c) => c.removed && idOf(c) === idOf(item));

/** For so many seconds after a viewer has left a channel behind live, it resumes there. */
const holdsPlace = 3 * 3600;

/** Returns the Unix seconds at which a channel resumes, or 0 if it plays live. */
export function placeOn(name: string, now: number): number {
  const viewing = viewingOf({ kind: "live", name });
  return viewing && now - viewing.at / 1000 < holdsPlace ? viewing.position : 0;
}

/** The time on a channel counts half after so many milliseconds. The edge has the same value. */
const halfLife = 14 * 86_400_000;

function timeOn(channel: Item, at: number): number | undefined {
  const last = history.peek().get(idOf(channel));
  return (last && Math.round(last.duration * 0.5 ** ((at - last.at) / halfLife))) || undefined;
}

/** Adds to the time on a channel. That is no change, so it causes no request, and travels with the channel's next one. */
export function spendOn(name: string, seconds: number) {
  const longer = copy
    .peek()
    .history?.map((c) =>
      c.kind === "live" && c.name === name && !c.removed ? { ...c, duration: (c.duration ?? 0) + seconds } : c,
    );
  store({ history: longer });
}

/** Notes what plays. The server hears of it with the next report. */
export function noteViewing(viewing: Item & Partial<Viewing>) {
  if (copy.peek().historyOff) return;
  change((at) => ({
    history: [{ ...viewing, at, duration: viewing.kind === "live" ? timeOn(viewing, at) : viewing.duration }],
  }));
}

/** Makes a change that the viewer has asked for, and expects on their other devices. */
function choose(make: (at: number) => Memory) {
  change(make);
  sendSoon();
}

/** Removes a title from the history, and keeps it out of the personal rows of Home. */
export const forget = ({ kind, name }: Item) => choose((at) => ({ history: [{ kind, name, at, removed: true }] }));

export function clearHistory() {
  choose((cleared) => ({ cleared }));
  // A link that was replaced has left a copy behind.
  if (profile === "main") removeCopies((other) => other !== key && other.startsWith(`${keyPrefix}main-`));
}

export const favourites = (): Item[] => copy.value.favourites?.filter(({ removed }) => !removed) ?? [];

export const isFavourite = (item: Item) => favourites().some((other) => idOf(other) === idOf(item));

export const setFavourite = ({ kind, name }: Item, on: boolean) =>
  choose((at) => ({ favourites: [{ kind, name, at, removed: !on || undefined }] }));

export const languages = (): Languages => copy.value.languages ?? {};

export const setLanguages = (chosen: Languages) => choose((at) => ({ languages: { ...languages(), ...chosen, at } }));

export const keepsHistory = computed(() => !copy.value.historyOff);

/** Follows the operator's switch. Turning it off deletes the device's history. */
export function setKeepsHistory(on: boolean) {
  if (on !== keepsHistory.peek()) store({ historyOff: !on });
}

function removeCopies(matches: (key: string) => boolean) {
  try {
    for (const key of Object.keys(localStorage).filter(matches)) localStorage.removeItem(key);
  } catch {
    // The browser allows this page no storage.
  }
}

/** Removes the copies of all profiles at a logout. The server keeps its own. */
export function forgetDevice() {
  stopStoring();
  removeCopies((key) => key.startsWith(keyPrefix));
}

export const forgetProfile = (id: string) => removeCopies((key) => key === keyPrefix + id);
