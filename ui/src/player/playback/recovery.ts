// Notices that a stream does not play, asks the edge why, and has the stream loaded again once that can help.

import { signal } from "@preact/signals";
import { Failure, isFinal, isRefusal, type Problem, problemOf, waitAfter } from "../service/problem.ts";
import { sleep } from "../service/site.ts";
import type { Lifetime } from "./lifetime.ts";
import { inspect } from "./playlists.ts";

/** After so many seconds without progress, the edge is asked why, and then the stream is loaded again. */
const stallAsks = 3;
const stallReloads = 20;
/** A stream that the edge serves is unplayable after so many loads without a frame. */
const maxAttempts = 3;

/** What a recovery needs of the player. */
export interface Player {
  source(): { url: string; live: boolean };
  /** Whether the viewer wants to play. */
  wanted(): boolean;
  load(): void;
  stop(): void;
  /** Lets the engine go on as it is, which keeps the picture on the screen. Returns false if it cannot. */
  resume(): boolean;
  /** Has the source name the address at which the player started, instead of the edge that took it. */
  doubtEdge(): void;
  /** Has the source name another edge, if the player knows one. */
  tryOtherEdge(): void;
  /** Returns whether the engine plays a form of the stream that is missing, and would load another next time. */
  lacksForm(): Promise<boolean>;
}

export class Recovery {
  readonly video: HTMLVideoElement;
  readonly player: Player;
  /** What keeps the stream from playing. */
  readonly problem = signal<Problem>();

  #stops = 0;
  #attempts = 0;
  #broken: Problem | undefined; // The engine has given up, though it may still have media in its buffer.
  #asking = false;
  #moved = 0; // when the video last advanced

  constructor(video: HTMLVideoElement, player: Player, lifetime: Lifetime) {
    this.video = video;
    this.player = player;
    lifetime.on(video, "loadeddata", () => (this.problem.value = undefined));
    let time = 0;
    lifetime.every(500, () => {
      const advanced = video.currentTime !== time && video.readyState > 2;
      time = video.currentTime;
      if (advanced && !this.#broken) this.#attempts = 0;
      if (advanced || !player.wanted() || video.ended || !this.#stops) this.#moved = performance.now();
      else if (this.#stalled > stallAsks && !isFinal(this.problem.value ?? "")) this.ask();
    });
  }

  /** Whether the last loads have all ended without a frame. */
  get exhausted() {
    return this.#attempts >= maxAttempts;
  }

  get #stalled() {
    return (performance.now() - this.#moved) / 1000;
  }

  /** Notes that an engine begins to load. */
  attempt() {
    this.#broken = undefined;
    this.#moved = performance.now();
    this.#attempts++;
  }

  /** Notes that the engine is gone, which ends the questions about it. */
  stopped() {
    this.#stops++;
    this.#asking = false;
  }

  /** Notes that the engine has given up. */
  fail(problem: Problem) {
    this.#broken ??= problem;
    this.ask();
  }

  /** Stops the engine, which would repeat its failed start at once, and loads the stream again when the edge allows. */
  async postpone(error: unknown) {
    this.player.stop();
    const stops = this.#stops;
    this.#asking = true;
    this.#attempts = 0;
    this.problem.value = problemOf(error);
    await sleep(waitAfter(error) || 1 + 2 * Math.random());
    if (stops === this.#stops) this.player.load();
  }

  /** Asks the edge why nothing plays, until the stream plays, can be loaded again, or is refused. */
  async ask() {
    if (this.#asking) return;
    this.#asking = true;
    const { player, video } = this;
    const stops = this.#stops;
    let last: { tail: string; at: number } | undefined;
    let lineFailed = false;
    for (let round = 0; ; round++) {
      const asked = performance.now();
      let wait = 0;
      const found = await inspect(player.source().url).catch((error) => {
        lineFailed ||= !(error instanceof Failure);
        wait = waitAfter(error);
        return problemOf(error);
      });
      const lacksForm = typeof found !== "string" && this.#broken && (await player.lacksForm());
      if (stops !== this.#stops) return;
      if (found === "unreachable" || found === "busy") player.doubtEdge();
      if (found === "unreachable") player.tryOtherEdge();
      if (lacksForm) return player.load();
      let problem = typeof found === "string" ? found : undefined;
      if (problem && isRefusal(problem)) {
        player.stop();
        this.problem.value = problem;
        return;
      }
      if (!this.#broken && this.#stalled < stallAsks) break;

      if (typeof found === "string") {
        last = { tail: "", at: 0 };
      } else if (found.ended && player.source().live) {
        problem = "off_air";
        last = { tail: "", at: 0 };
      } else if (found.ended || (last && last.tail !== found.tail)) {
        if (this.#broken && this.exhausted && round < 5) problem = this.#broken;
        else if (this.#broken || this.problem.value || this.#stalled > stallReloads) return this.#retry(lineFailed);
        last = { tail: found.tail, at: performance.now() };
      } else {
        // Loading a playlist that does not grow would repeat its last segments.
        last ??= { tail: found.tail, at: performance.now() };
        // A response may have been long on its way, so only the time until the request counts.
        if (asked - last.at > 2000 * found.target) problem = "off_air";
      }
      // A video that stands at the end of its buffer may still report that it has data.
      const stands = video.readyState < 3 || video.ended || this.#stalled > stallAsks;
      if (problem && stands) this.problem.value = problem;

      // The jitter keeps the viewers of a channel from returning at the same moment.
      await sleep(Math.max(wait, Math.min((round + 1) / 2, 3) * (0.75 + Math.random() / 2)));
      if (stops !== this.#stops) return;
    }
    this.problem.value = undefined;
    this.#asking = false;
  }

  /** After a failure of the line, the engine gets one chance to go on as it is. */
  #retry(lineFailed: boolean) {
    if (!lineFailed || this.#attempts > 0 || !this.player.resume()) return this.player.load();
    this.attempt();
    this.#asking = false;
    this.problem.value = undefined;
  }
}
