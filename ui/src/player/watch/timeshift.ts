// The time bar of a channel. Its times are Unix seconds, and a seek changes between the live playlist and the DVR's.

import { signal } from "@preact/signals";
import type { Playback } from "../playback/playback.ts";
import { firstRecorded, secondsUntil, spanURL } from "../playback/playlists.ts";
import { endpoint, get } from "../service/api.ts";
import { isRefusal, problemOf, waitAfter } from "../service/problem.ts";
import { now as edgeTime } from "../service/service.ts";
import { sleep } from "../service/site.ts";

/** How many seconds the bar reaches back at most. A longer one would be too coarse to find a scene. */
const reach = 4 * 3600;
/** A seek to within so many seconds of live goes live, and a shorter pause stays live. */
const nearLive = 5;

/** Viewers who request the same spans share them in the edge's cache. */
export const roundDown = (seconds: number, step: number) => Math.floor(seconds / step) * step;

export class Timeshift {
  readonly playback: Playback;
  readonly url: string;
  /** The start of the bar. It is undefined for a channel without DVR. */
  readonly oldest = signal<number>();
  /** From the device's clock, which may be wrong, to the date of the live picture. */
  #offset: number | undefined;
  /** The date on the bar while the picture has yet to follow, or is paused. */
  #pinned: number | undefined;
  /** The date at which the present recording was opened. */
  #loaded = 0;
  /** The date of the last frame, which outlasts a refusal. */
  #seen = 0;
  #timer = 0;
  #probed = 0;
  #depth = reach;
  /** The end of the last programme that the viewer is too young for. */
  #locked = 0;
  /** The start of a programme that has been started over, which the bar reaches even if it is long. */
  #programme = Infinity;

  constructor(playback: Playback, url: string) {
    this.playback = playback;
    this.url = url;
    const { video, lifetime } = playback;
    lifetime.atEnd(() => clearTimeout(this.#timer));
    lifetime.on(video, "timeupdate", () => {
      const date = playback.date;
      this.#seen = date ?? this.#seen;
      if (date && this.isLive && !video.paused) this.#offset = date - Date.now() / 1000;
    });
    lifetime.on(video, "pause", () => {
      if (!playback.wanted && playback.source.live) this.#pinned ??= playback.date;
    });
    lifetime.on(video, "play", () => {
      if (!playback.source.live || !this.#pinned || this.#timer) return;
      if (this.now - this.#pinned < nearLive) this.#pinned = undefined;
      else this.#load(this.oldest.value ? this.#pinned : Infinity);
    });
    lifetime.on(video, "loadeddata", () => {
      if (!this.#timer) this.#pinned = undefined;
    });
    lifetime.on(video, "ended", () => playback.source.live || this.#goOn());
    playback.problem.subscribe((problem) => {
      const { live } = playback.source;
      if (problem === "age_limit" && (!live || this.#pinned)) this.#finishProgramme();
      // The viewer has reached a time of which the DVR has nothing.
      if ((problem === "unknown" || problem === "off_air") && !live) this.#load(Infinity);
    });
  }

  /** The end of the bar. */
  get now() {
    return this.#offset === undefined ? edgeTime() : Date.now() / 1000 + this.#offset;
  }

  get date() {
    return this.#pinned ?? this.playback.date ?? (this.playback.source.live ? this.now : this.#loaded);
  }

  get isLive() {
    return this.playback.source.live && !this.#pinned && !this.playback.late;
  }

  /** Finds the start of the recording, at most once a minute. The catalogue may have its depth, and `locked_until`. */
  async probe(depth?: number, locked = 0) {
    const isRecent = Date.now() < this.#probed + 60_000 && locked === this.#locked;
    if (isRecent || this.playback.lifetime.ended || document.hidden) return;
    this.#locked = locked;
    this.#probed = Date.now();
    this.#depth = Math.max(Math.min(depth ?? reach, reach), this.now - this.#programme);
    const last = Math.max(roundDown(this.now - nearLive, 600), locked);
    const url = this.playback.atEdge(this.url);
    try {
      const first = await firstRecorded(url, Math.max(last - Math.ceil(this.#depth), locked), last).catch((error) => {
        if (problemOf(error) === "busy") throw error;
        return firstRecorded(url, last, roundDown(this.now, 2));
      });
      if (first) this.oldest.value = Math.max(first, this.now - this.#depth, locked);
    } catch (error) {
      // The bar stays as it is if the channel has no DVR, or the link does not allow it. A new DVR needs a moment.
      if (!depth || isRefusal(problemOf(error))) return;
      await sleep(waitAfter(error));
      this.#probed = 0;
      setTimeout(() => this.playback.problem.value || this.probe(depth, locked), 5000);
    }
  }

  /** Plays from the start of the present programme, or from another date of a recording that begins at `from`. */
  startAt(date: number, from = date) {
    this.#programme = from;
    this.#depth = Math.max(this.#depth, this.now - from + 1);
    this.oldest.value = Math.min(this.oldest.value ?? from, from);
    this.#probed = 0; // The recording may begin later.
    this.#load(date);
  }

  /** Plays from where the viewer has left, in a span that begins at the full minute if the recording has that. */
  async resumeAt(date: number) {
    const minute = roundDown(date, 60);
    const first = await firstRecorded(this.playback.atEdge(this.url), minute, roundDown(date, 2)).catch(() => date);
    this.startAt(date, Math.max(minute, Math.min(first || date, date)));
  }

  /** Seeks once the viewer has stopped dragging. */
  seek(date: number) {
    this.#pinned = Math.min(date, this.now);
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#load(date), 200);
  }

  /** A recording ends when it is as long as the DVR is deep, or with the channel. A seek to the channel's end may hang. */
  async #goOn() {
    const { date, playback } = this;
    const rest = spanURL(playback.atEdge(this.url), roundDown(date - 1, 2));
    const hasMore = date > this.#loaded + nearLive && (await secondsUntil(rest, date, 1).catch(() => true));
    if (playback.video.ended && !playback.source.live) this.#load(hasMore ? date : Infinity);
  }

  /** An open span reaches into a locked programme once that begins. One that ends with the viewer's own does not. */
  async #finishProgramme() {
    const { playback } = this;
    const { url } = playback.source;
    if (/\/@\d+-/.test(url)) return this.#load(Infinity);
    const date = this.#pinned ?? this.#seen;
    const channel = decodeURIComponent(this.url.split("/").reverse()[1] ?? "");
    playback.problem.value = undefined;
    // At the end of one programme, this finds the next.
    const found = await get(endpoint("programme", { channel, at: Math.floor(date) + nearLive })).catch(() => undefined);
    if (playback.source.url !== url) return;
    if (!found || found.programme.locked) return this.#load(Infinity);
    const { start, end } = found.programme;
    const from = Math.max(start, roundDown(date, 60), Math.floor(Math.min(this.oldest.value ?? 0, date)));
    this.#loadSpan(Math.max(date, from), from, end);
  }

  #loadSpan(date: number, from: number, until?: number) {
    this.#pinned = this.#loaded = this.#seen = date;
    this.playback.problem.value = undefined;
    this.playback.load({ url: spanURL(this.url, from, until), live: false, position: date - from });
  }

  #load(wanted: number) {
    const { playback } = this;
    const earliest = Math.ceil(Math.max(this.oldest.value ?? Infinity, this.now - this.#depth));
    const date = Math.max(wanted, earliest);
    const { currentTime, ended } = playback.video;
    const { start, end } = playback.range;
    const position = currentTime + date - (playback.date ?? Number.NaN);
    this.#timer = 0;
    this.#pinned = undefined;
    if (date > this.now - nearLive) {
      if (!playback.source.live || wanted === Infinity || !playback.wanted || playback.late)
        playback.load({ url: this.url, live: true });
    } else if (!playback.source.live && !ended && position >= start && position < end) {
      playback.video.currentTime = position;
    } else {
      this.#loadSpan(date, Math.max(roundDown(date, 60), earliest));
    }
  }
}
