// CMCD version 2 (CTA-5004-B). With each request, an engine names the session and what it loads. It does not report the
// first frame, the latency or the length of a stall, and native players report nothing, so the page posts those.

import type { HlsConfig } from "hls.js";
import type { Lifetime } from "./lifetime.ts";
import { sid } from "./session.ts";

type Keys = NonNullable<HlsConfig["cmcd"]>["includeKeys"];

/** The keys lack bs and sta, by which hls.js reports each seek as a stall. */
export function cmcd(includeKeys: Keys = ["bl", "br", "d", "mtp", "ot", "sf", "sid", "st", "su"]) {
  return { version: 2, sessionId: sid, includeKeys } as const;
}

/** What the reports need to know of a player. */
interface Player {
  readonly lifetime: Lifetime;
  readonly url: string;
  readonly native: boolean;
  readonly bitrate: number | undefined;
  readonly latency: number | undefined;
}

export class Reports {
  readonly video: HTMLVideoElement;
  readonly player: Player;
  /** The seconds from `start` to the first frame. */
  firstFrame: number | undefined;
  #started = 0;
  #stalled: number | undefined;
  #playing = false; // Waits before that belong to a start or a seek.

  constructor(video: HTMLVideoElement, player: Player) {
    this.video = video;
    this.player = player;
    const { lifetime } = player;
    for (const type of ["emptied", "seeking"]) lifetime.on(video, type, () => (this.#playing = false));
    lifetime.on(video, "seeked", () => (this.#playing = video.readyState > 2));
    lifetime.on(video, "waiting", () => {
      if (!this.#playing || video.seeking || this.#stalled) return;
      this.#stalled = performance.now();
      this.#post("ps");
    });
    lifetime.on(video, "playing", () => {
      const length = this.#stalled && `(${Math.max(1, Math.round(performance.now() - this.#stalled))})`;
      this.#stalled = undefined;
      this.#playing = true;
      this.#post("ps", { bsd: length });
    });
    lifetime.every(10_000, () => this.#playing && !video.paused && this.#post("t"));
  }

  /** Starts the clock for the first frame. */
  start() {
    if (this.#started) return;
    this.#started = performance.now();
    const shown = () => {
      if (this.player.lifetime.ended) return; // The frame is that of the next title.
      const ms = Math.max(1, Math.round(performance.now() - this.#started));
      this.firstFrame = ms / 1000;
      this.#post("ps", { msd: ms, sta: "p" });
    };
    // A stream without video has no frame, and older browsers do not report frames.
    const video = this.video;
    const reportsFrames = "requestVideoFrameCallback" in HTMLVideoElement.prototype;
    if (reportsFrames) video.requestVideoFrameCallback(shown);
    this.player.lifetime.on(video, "loadeddata", () => (reportsFrames && video.videoWidth) || shown(), { once: true });
  }

  error(code: string) {
    this.#post("e", { ec: `(${JSON.stringify(code)})` });
  }

  #post(event: string, more?: object) {
    const { url, native, bitrate, latency } = this.player;
    const data = {
      bg: document.hidden,
      br: bitrate && `(${Math.round(bitrate / 1000)};v)`,
      e: event,
      ltc: latency && Math.round(1000 * latency),
      // The requests of a native player have no sid. With one here, the edge would count two viewers.
      sid: !native && `"${sid}"`,
      sta: this.#stalled ? "r" : !this.#playing ? "s" : this.video.paused ? "a" : "p",
      ts: Date.now(),
      v: 2,
      ...more,
    };
    const members = Object.entries(data).flatMap(([key, value]) =>
      value === true ? key : value ? `${key}=${value}` : [],
    );
    const init = { method: "POST", headers: { "Content-Type": "application/cmcd" }, body: members.sort().join() };
    // A report is not repeated. If the edge is away, the playback notices that itself.
    fetch(new URL(`_cmcd${new URL(url).search}`, url), init).catch(() => undefined);
  }
}
