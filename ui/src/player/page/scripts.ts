// Loads the large libraries, each as a script of its own when it is needed. Their names are the same in every release,
// since during an upgrade the page and its scripts may come from edges of two releases.

import type Hls from "hls.js";
import type { HlsConfig } from "hls.js";
import type shaka from "shaka-player/dist/shaka-player.dash-es2021";

/** A load fails after so many seconds, in which a line of 64 kbit/s carries the largest script. */
const deadline = 20;

/** The URL of one of the player's files, with the page's version. */
export const fileURL = (name: string) => new URL(name + new URL(import.meta.url).search, import.meta.url);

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
    const url = fileURL(name);
    // A browser would join the request that hangs, if the URL were the same.
    if (hung) url.searchParams.set("retry", `${hung}`);
    const current = arrived;
    const script = Object.assign(document.createElement("script"), { src: url.href });
    script.onload = () => arrived();
    script.onerror = () => {
      script.remove();
      if (arrived === current) arrived();
    };
    document.head.append(script);
  };
  return () => (loading ??= new Promise(load));
}

/** Adds a style sheet to the page. */
function loadStyles(name: string): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const link = Object.assign(document.createElement("link"), { rel: "stylesheet", href: fileURL(name).href });
    link.onload = resolve;
    link.onerror = () => {
      link.remove();
      reject(new Error(`${name} did not load`));
    };
    document.head.append(link);
  });
}

/** Returns a function that loads a file of the folder scripts, and returns its exports. */
export function loadPart<T>(name: string, { styles = false } = {}): () => Promise<T> {
  const loadScript = loader<T>(`${name}.js`, () => Reflect.get(window, "weirParts")?.[name]);
  let styled: Promise<unknown> | undefined;
  return async () => {
    if (styles) styled ??= loadStyles(`${name}.css`);
    styled?.catch(() => (styled = undefined));
    const [exports] = await Promise.all([loadScript(), styled]);
    return exports;
  };
}

/** hls.js, with its second loader. */
export type Engine = typeof Hls & { FetchLoader: HlsConfig["loader"] };

export const loadHls = loader<Engine>("hls.js", () => Reflect.get(window, "Hls"));

export const loadShaka = loader<typeof shaka>("shaka.js", () => Reflect.get(window, "shaka"));

/** Brings a script into the browser's cache without running it, behind other requests. */
export async function prefetch(name: string) {
  try {
    await (await fetch(fileURL(name), { priority: "low" })).blob();
  } catch {
    // The page that needs a script will load it.
  }
}
