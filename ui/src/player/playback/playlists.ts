// What the page reads in playlists itself, which is the same with hls.js and with a native player.

import { request } from "../service/problem.ts";

/** Returns a URL whose failure the edge does not list among the viewer's refusals, if it is that of a span. */
const probingURL = (url: string) => `${url}${url.includes("?") ? "&" : "?"}weir_probe=1`;

/** Returns the text of the first rendition's playlist. `mark` changes the URLs that it requests. */
async function rendition(url: string, init: RequestInit, mark = (url: string) => url): Promise<string> {
  const top = await request(mark(url), { cache: "no-store" });
  const text = await top.text();
  const uri = /^#EXT-X-STREAM-INF:.*\s+(\S+)/m.exec(text)?.[1];
  return uri ? (await request(mark(new URL(uri, top.url).href), init)).text() : text;
}

/** Returns how a stream stands at the edge. `tail` changes whenever its playlist grows. */
export async function inspect(url: string) {
  const text = await rendition(url, { cache: "no-store" });
  return {
    ended: text.includes("#EXT-X-ENDLIST"),
    target: Number(/^#EXT-X-TARGETDURATION:(\d+)/m.exec(text)?.[1] ?? 6),
    tail: text.slice(-500),
  };
}

/** Returns a URL that says that the viewer has had all three redirects, so that the edge which has taken them keeps them. */
export const pinnedURL = (url: string) => `${url}${url.includes("?") ? "&" : "?"}weir_via=0-0-0`;

/** Returns the URL of a channel without low latency. */
export const steadyURL = (url: string) => url.replace(/index(?=\.m3u8($|\?))/, "steady");

/** Returns the URL of a channel's recording, from and until Unix seconds. */
export function spanURL(url: string, from: number, until?: number): string {
  return url.replace(/\/[^/]*$/, (file) => `/@${from}${until ? `-${until}` : ""}${file}`);
}

/**
 * Returns after how many seconds a recording reaches a date, or 0 if it ends within `margin` seconds of that.
 * It may begin late, and lack what the encoder did not send.
 */
export async function secondsUntil(url: string, date: number, margin: number): Promise<number> {
  const tags = (await rendition(url, {}, probingURL)).matchAll(/^#EXT(?:INF:([\d.]+)|-X-PROGRAM-DATE-TIME:(.*))/gm);
  let seconds = 0;
  let at = 0;
  for (const [, text = 0, dated] of tags) {
    const length = Number(text);
    if (dated) at = Date.parse(dated) / 1000;
    seconds += Math.max(0, Math.min(length, date - at));
    at += length;
  }
  return at > date + margin ? seconds : 0;
}

/** Returns the Unix seconds of a channel's first recorded segment in a span. */
export async function firstRecorded(url: string, from: number, until: number): Promise<number> {
  const head = await rendition(spanURL(url, from, until), { headers: { Range: "bytes=0-4095" } }, probingURL);
  return Date.parse(/^#EXT-X-PROGRAM-DATE-TIME:(.*)/m.exec(head)?.[1] ?? "") / 1000;
}
