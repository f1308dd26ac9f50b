// What is known of the viewer's line. The browser keeps it for the next channel.

/** Below so many bits a second, a line is most likely a mobile one, whose rate varies a lot. */
const weakRate = 4e6;
/** A response of fewer bytes may arrive all at once, since the browser gets its first byte only with a whole TLS record. */
const large = 64_000;
const record = 16_384;
/** A segment of fewer bytes says more about the browser than about the line. */
const tiny = 6000;
/** What TCP sends in the first round trip after a pause (RFC 6928). Each further one doubles it. */
const initialWindow = 14_600;
/** For how many seconds a rate is worth knowing, and the reserve that dips called for. */
const lasts = { rate: 7 * 24 * 3600, reserve: 600 };

const key = "weir-line";

/** Returns the bits a second of a line that took so long from a response's first byte to its last. */
export function rateOf(bytes: number, seconds: number, roundTrip: number): number {
  let rest = bytes;
  let left = seconds;
  // While the window is less than the line carries, a round trip is spent waiting.
  for (let window = initialWindow; window < rest && window * left < rest * roundTrip; window *= 2) {
    if (left < 1.5 * roundTrip) break; // A slow line would look the same.
    rest -= window;
    left -= roundTrip;
  }
  return (8 * rest) / Math.max(left, rest / 1e7);
}

/** The milliseconds at which a request was sent, and the first and last byte of its response came. */
export interface Times {
  start: number;
  first: number;
  end: number;
  /** Whether they are the browser's own, which a busy page does not delay. */
  exact?: boolean;
}

export class Line {
  readonly roundTrip: number;
  #reserve = 0;
  #reserved = 0; // when a channel last called for it, by the device's clock
  #remembered: number | undefined;
  #rates: number[] = [];
  #measured = 0; // when, by the device's clock

  constructor(roundTrip: number) {
    this.roundTrip = roundTrip;
  }

  /** The seconds behind live that the line's dips have called for. */
  get reserve() {
    return this.#reserve;
  }

  set reserve(seconds: number) {
    this.#reserve = seconds;
    this.#reserved = Date.now();
  }

  /** The bits a second of the last downloads, or of an earlier visit. It is a median, which ignores a brief dip. */
  get rate(): number | undefined {
    const sorted = [...this.#rates].sort((a, b) => a - b);
    return sorted[sorted.length >> 1] ?? this.#remembered;
  }

  /** Whether the line has little more than a stream of so many bits a second needs. */
  isWeak(bitrate = 0): boolean {
    return (this.rate ?? Infinity) < Math.max(weakRate, 1.25 * bitrate);
  }

  /** Notes the download of a segment or a part, around which the device was `busy` for so many seconds. */
  loaded(bytes: number, { start, first, end, exact }: Times, kind: "segment" | "part", busy = 0) {
    // The edge may have had to fetch it first, so the time before the first byte counts only where nothing else tells.
    // Without small segments, a listener of radio would never learn that their line has become good.
    if (bytes >= large) {
      this.#measureUnlessBusy(bytes - record, (end - first) / 1000, exact ? 0 : busy);
    } else if (bytes >= tiny && kind === "segment") {
      // Milliseconds decide here, and a busy device delays the browser itself by as many.
      this.#measureUnlessBusy(bytes, this.withoutRoundTrip((end - start) / 1000), busy);
    }
  }

  /** Leaves out a slow download that may have been fast but for the device. */
  #measureUnlessBusy(bytes: number, seconds: number, busy: number) {
    const isSlow = (duration: number) => rateOf(bytes, duration, this.roundTrip) < weakRate;
    if (isSlow(seconds) === isSlow(seconds - busy)) this.measure(bytes, seconds);
  }

  /** Takes the round trip off a request's seconds. The page may have timed that one behind the last channel's media. */
  withoutRoundTrip(seconds: number) {
    return Math.max(seconds - this.roundTrip, seconds / 3);
  }

  /** Notes that the line has carried so many bytes in so many seconds. */
  measure(bytes: number, seconds: number) {
    this.#rates = [...this.#rates.slice(-4), rateOf(bytes, seconds, this.roundTrip)];
    this.#measured = Date.now();
  }

  /** Reads what an earlier page has kept. */
  recall() {
    try {
      const { rate, measured, reserve, at } = JSON.parse(localStorage.getItem(key) ?? "");
      const since = (time: number) => Math.abs(Date.now() - time) / 1000;
      if (since(measured) < lasts.rate && rate > 0) this.#remembered = Number(rate);
      if (since(at) < lasts.reserve && reserve > 0) this.#reserve = Number(reserve);
      this.#reserved = at;
      this.#measured = measured;
    } catch {
      // There is nothing, or the browser allows this page no storage.
    }
  }

  keep() {
    try {
      const { rate, reserve } = this;
      localStorage.setItem(key, JSON.stringify({ rate, measured: this.#measured, reserve, at: this.#reserved }));
    } catch {
      // The next page measures the line again.
    }
  }
}

let line: Line | undefined;

/** Returns this page's line. The first call learns from the page's own files, so the engine should have loaded. */
export function pageLine(): Line {
  if (line) return line;
  line = new Line(roundTrip());
  line.recall();
  // The browser lists no further downloads while its list is full.
  performance.addEventListener("resourcetimingbufferfull", () => performance.clearResourceTimings());
  const entries = performance.getEntriesByType("resource") as PerformanceResourceTiming[];
  const script = entries.filter(({ name }) => /\/(hls|shaka)\.js/.test(name)).pop();
  // It has come from the browser's cache, or the browser reports no sizes.
  if (!script?.transferSize || script.transferSize < large) return line;
  // Other files have shared the line with it.
  const files = entries.filter(
    (f) => f.requestStart > 0 && f.responseEnd >= script.requestStart && f.responseEnd <= script.responseEnd,
  );
  const bytes = files.reduce((sum, file) => sum + file.transferSize, 0);
  const asked = Math.min(...files.map((file) => file.requestStart));
  line.measure(bytes, line.withoutRoundTrip((script.responseEnd - asked) / 1000));
  line.keep();
  return line;
}

/** Returns the seconds of a round trip: those of TCP's handshake, or else those until the page began to arrive. */
function roundTrip(): number {
  const [page] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
  if (!page) return 0;
  const handshake = (page.secureConnectionStart || page.connectEnd) - page.connectStart;
  return Math.min(handshake > 0 ? handshake : Infinity, page.responseStart - page.requestStart) / 1000;
}

/** Takes a response's URL. The browser lists the one before a redirect, whose path ends in that at the CDN. */
function lastDownload(url: string) {
  const path = url.replace(/^\w+:\/\/[^/]*|\?.*/g, "");
  const entries = performance.getEntriesByType("resource") as PerformanceResourceTiming[];
  return entries.filter(({ name }) => path && name.split("?")[0]?.endsWith(path)).pop();
}

/** Returns whether a download has come from the browser's cache, and so says nothing about the line. */
export function isCached(url: string): boolean {
  const entry = lastDownload(url);
  // A browser may tell the times of another host's response, and hide all its sizes.
  return !!entry?.decodedBodySize && entry.transferSize === 0;
}

/** Returns the times of a download. A busy page learns of them late, but the browser knows those of edges and CDNs. */
export function timesOf(url: string): Times | undefined {
  const entry = lastDownload(url);
  if (!entry?.responseStart) return undefined;
  return { start: entry.requestStart, first: entry.responseStart, end: entry.responseEnd, exact: true };
}
