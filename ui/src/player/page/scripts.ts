// Loads the large libraries, each as a script of its own when it is needed. Their names are the same in every release,
// since during an upgrade the page and its scripts may come from edges of two releases.

import type Hls from "hls.js";
import type { HlsConfig } from "hls.js";
import type shaka from "shaka-player/dist/shaka-player.dash-es2021";
import { isWebKit } from "../playback/platform.ts";
import type * as Interstitials from "../scripts/hls-interstitials.ts";

/** A load fails after so many seconds, in which a line of 64 kbit/s carries the largest script. */
const deadline = 20;

const main = new URL(import.meta.url);

/** The version in the path of main.js. The edge also serves the file without one. */
export const version = /\/play\/files\/(\w+)\/[^/]*$/.exec(main.pathname)?.[1];

/** The URL of one of the player's files, with the page's version. */
export const fileURL = (name: string) => new URL(name + main.search, main);

/** Adds a script or a style sheet to the page, and waits for it. */
const add = (tag: string, properties: object) =>
  new Promise((resolve, reject) => {
    const element = Object.assign(document.createElement(tag), properties);
    element.onload = resolve;
    element.onerror = (event) => {
      element.remove();
      reject(event);
    };
    document.head.append(element);
  });

/** Returns a function that loads a script once. After a failure, the next call tries again. */
function loader<T>(name: string, exported: () => T | undefined): () => Promise<T> {
  let loading: Promise<T> | undefined;
  let hung = 0;
  let arrived = () => {};
  const load = (resolve: (library: T) => void, reject: (error: Error) => void) => {
    const fail = () => {
      loading = undefined;
      reject(new Error(`${name} did not load`));
    };
    const timer = setTimeout(() => {
      hung++;
      fail();
    }, 1000 * deadline);
    // A script that has missed its deadline cannot be cancelled. If it still arrives, it ends the latest load.
    arrived = () => {
      const library = exported();
      clearTimeout(timer);
      if (library) resolve(library);
      else fail();
    };
    if (exported()) return arrived();
    const current = arrived;
    const src = fileURL(name);
    // A browser would join the request that hangs, if the URL were the same.
    if (hung) src.searchParams.set("retry", `${hung}`);
    add("script", { src }).then(
      () => arrived(),
      () => arrived === current && arrived(),
    );
  };
  return () => (loading ??= new Promise(load));
}

/** Returns a function that loads a file of the folder scripts, and returns its exports. */
export function loadPart<T>(name: string, { styles = false } = {}): () => Promise<T> {
  const loadScript = loader<T>(`${name}.js`, () => Reflect.get(window, "weirParts")?.[name]);
  let styled: Promise<unknown> | undefined;
  return async () => {
    if (styles) styled ??= add("link", { rel: "stylesheet", href: fileURL(`${name}.css`) });
    styled?.catch(() => (styled = undefined));
    const [exports] = await Promise.all([loadScript(), styled]);
    return exports;
  };
}

/** hls.js, with its second loader. */
export type Engine = typeof Hls & { FetchLoader: HlsConfig["loader"] };

const loadWebKit = loadPart("webkit");

/** Is like `loader`, but adds what WebKit needs. An engine also starts if that does not load. */
function engineLoader<T>(name: string, global: string): () => Promise<T> {
  const load = loader<T>(name, () => Reflect.get(window, global));
  return async () => (await Promise.all([load(), isWebKit() && loadWebKit().catch(() => {})]))[0];
}

export const loadHls = engineLoader<Engine>("hls.js", "Hls");

export const loadInterstitials = loadPart<typeof Interstitials>("hls-interstitials");

export const loadShaka = engineLoader<typeof shaka>("shaka.js", "shaka");

/** Brings a script into the browser's cache without running it, behind other requests. */
export async function prefetch(name: string) {
  try {
    await (await fetch(fileURL(name), { priority: "low" })).blob();
  } catch {
    // The page that needs a script will load it.
  }
}
