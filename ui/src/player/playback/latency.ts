// Decides how far behind live a viewer plays, and how fast, to get there. It never skips. It knows nothing of the
// browser or of hls.js: live.ts tells it what happens, and does what it says. All times are seconds.

import type { Preference } from "./preference.ts";

/** What a live playlist offers. */
export interface Offer {
  /** The least distance from its end that it allows. */
  holdBack: number;
  /** Its target duration. */
  segment: number;
  /** Its part target, or 0 without parts. */
  part: number;
  /** How much it lists. */
  window: number;
}

/** How playback stands. */
export interface Moment {
  now: number;
  /** From the picture to the playlist's end. */
  distance: number;
  /** From the picture to the buffer's end. */
  buffer: number;
  /** Since the playlist last grew. */
  age: number;
  /** Whether the line has little more than the stream needs. */
  weak: boolean;
  /** For how long a busy device has lately kept the page waiting. */
  busy: number;
}

/** The distance on a weak line, which outlasts the usual dips of a mobile network. */
const steadyDistance = 10;
/** How long a line has to be good before the player returns. Each further stall doubles that, up to the second figure. */
const [leastPatience, mostPatience] = [30, 240];
/** Speeds that few viewers notice. The brisk one is for a short while, or for a viewer who wants the lowest latency. */
const speeds = { slow: 0.92, gentle: 1.05, brisk: 1.1 };
/** A busy device that stalls so often within so many seconds needs a buffer as much as a weak connection does. */
const overload = { stalls: 3, within: 240 };

export class Policy {
  preference: Preference = "auto";
  /** Whether the device plays well only at the speed 1. Only stalls then add to the distance, and nothing lessens it. */
  keepsSpeed = false;
  /** The speed at which to play. */
  speed = 1;
  /** Whether to load parts. Whole segments cost a weak line fewer round trips. */
  parts = true;
  /** Whether filling the buffer comes before the quality. */
  filling = false;

  /** The distance that past dips call for, and when they last did. */
  #reserve: number;
  #needed: number;
  #patience = leastPatience;
  #stalls = 0;
  /** The times of the last few stalls. */
  #stalledAt: number[] = [];
  /** For how long the line still counts as weak. That grows while it is, so one slow download has no lasting effect. */
  #doubt: number;
  /** The least lag of the downloads behind the playlist, and by how much the present dip has exceeded it. */
  #leastLag = Infinity;
  #dip = 0;
  /** How much of the present lag a busy device explains. That is no part of the dip. */
  #excused = 0;
  /** How much of the distance is left from the last time that the device was busy for a second or more. */
  #busyDistance = 0;
  #observed: number;

  /** `reserve` and `weak` are what is known of the line already. */
  constructor(now: number, reserve: number, weak: boolean) {
    this.#reserve = reserve;
    this.#doubt = weak ? 1 : 0;
    this.#needed = this.#observed = now;
  }

  /** The distance that the line's dips call for, whatever the channel. */
  get reserve() {
    return this.#reserve;
  }

  /** Returns the distance at which to play. */
  target(offer: Offer): number {
    if (this.preference === "lowest") return offer.holdBack;
    return Math.max(offer.holdBack, Math.min(this.#wanted(offer), deepest(offer)));
  }

  /** The distance that the connection or a viewer's wish for steady playback calls for. */
  #wanted(offer: Offer): number {
    const steady = steadyFor(offer);
    const forDips = Math.max(this.#reserve, reserveFor(offer, this.#dip));
    return this.preference === "steady" || this.#doubt > 0 ? Math.max(steady, forDips) : forDips;
  }

  /**
   * Returns the distance at which to continue after an interruption that has left the viewer so far behind. They miss
   * only what the playlist has lost. After a long absence they want to see the present.
   */
  landing(offer: Offer, distance: number): number {
    if (distance > 2 * Math.max(offer.window, 30)) {
      this.sought();
      return this.target(offer);
    }
    return Math.max(offer.holdBack, Math.min(distance, deepest(offer)));
  }

  /** Sets `parts` and `filling` for playing at a distance. */
  plan(offer: Offer, distance: number, buffer: number) {
    const limit = this.parts ? 2.75 : 2.25;
    this.parts = offer.part > 0 && distance < limit * offer.segment;
    const wary = this.#doubt > 0 || this.#reserve > 0;
    this.filling = wary && !this.parts && buffer < 0.4 * Math.min(distance, this.target(offer));
  }

  /** Notes a seek, a pause or an emptied buffer. What the player lacks then says nothing about the line. */
  sought() {
    this.#leastLag = Infinity;
    this.#dip = 0;
    this.#excused = 0;
  }

  /** Notes that the picture has stopped for lack of media. */
  stalled() {
    this.#patience = Math.min(leastPatience * 2 ** this.#stalls, mostPatience);
    this.#stalls++;
    this.#stalledAt = [...this.#stalledAt, this.#observed].slice(-overload.stalls);
  }

  /** Learns from a moment of playback, and sets `speed`, `parts` and `filling`. */
  observe(offer: Offer, moment: Moment) {
    const elapsed = moment.now - this.#observed;
    this.#observed = moment.now;
    this.#doubt = Math.max(0, Math.min(this.#doubt + (moment.weak ? elapsed : -elapsed), leastPatience));
    this.#measureDip(offer, moment);
    this.#busyDistance = moment.busy >= 1 ? moment.distance : Math.min(this.#busyDistance, moment.distance);
    this.plan(offer, this.#distanceToLoadFor(offer, moment), moment.buffer);
    this.speed = this.keepsSpeed ? 1 : this.#speedFor(offer, moment);
  }

  /** The distance that decides between parts and whole segments. */
  #distanceToLoadFor(offer: Offer, { distance, age }: Moment) {
    // In a dip the video nears the end of an old playlist, which is no reason to load parts.
    if (!this.parts) return distance + age;
    // What a busy device has added, and a few seconds more, as from a slow start, are caught up with parts.
    return distance < this.#busyDistance + steadyDistance ? Math.min(distance, this.#wanted(offer)) : distance;
  }

  /** Whether a lag counts even if the device explains it. A reserve that prevents stalls has to stay, too. */
  #needsBuffer(now: number) {
    const stalls = this.#stalledAt.filter((time) => now - time < overload.within).length;
    return stalls >= overload.stalls || (this.#reserve > 0 && this.#stalls >= overload.stalls);
  }

  /** The seconds of media that one request brings. */
  #step(offer: Offer) {
    return this.parts ? offer.part : offer.segment;
  }

  /** In a dip, downloads fall behind the playlist. An encoder that pauses causes none, since its playlist waits too. */
  #measureDip(offer: Offer, { now, distance, buffer, busy }: Moment) {
    const lag = distance - buffer;
    this.#leastLag = Math.min(this.#leastLag, lag);
    const late = lag - this.#leastLag - this.#step(offer);
    if (late > 0) {
      this.#excused = this.#needsBuffer(now) ? 0 : Math.max(this.#excused, busy);
      this.#dip = Math.max(this.#dip, late - this.#excused);
      return;
    }
    const needed = reserveFor(offer, this.#dip);
    this.#dip = 0;
    this.#excused = 0;
    if (needed > offer.holdBack && needed > 0.75 * this.#reserve) {
      this.#reserve = Math.max(this.#reserve, needed);
      this.#needed = now;
    } else if (now - this.#needed > this.#patience) {
      this.#reserve = 0;
    }
  }

  /** Each change of speed costs about 20 ms, so a speed lasts until the target is reached. */
  #speedFor(offer: Offer, { distance, buffer, age }: Moment): number {
    const step = this.#step(offer);
    if (age > 3 * step) return 1; // Nobody knows where live is.
    const target = this.target(offer);
    const excess = distance + age - target;
    if (this.speed < 1) return excess < 0 ? this.speed : 1;
    if (this.speed > 1) return excess > 0.05 && buffer > 0.35 * target ? this.speed : 1;

    const tolerance = this.parts ? 0.25 : offer.segment;
    if (excess < -tolerance && target > offer.holdBack) return speeds.slow;
    if (excess < tolerance || buffer < 0.55 * target) return 1;
    return this.preference === "lowest" || excess < 1.5 ? speeds.brisk : speeds.gentle;
  }
}

/** Returns the distance at which to start with whole segments. The start itself adds to it. */
export const startFor = (target: number, segment: number) => target - segment / 2;

/** Returns that distance on a weak line of which nothing else is known. */
export function startOnWeakLine(segment: number, window: number): number {
  const target = new Policy(0, 0, true).target({ holdBack: 0, segment, part: 0, window });
  return startFor(target, segment);
}

const steadyFor = ({ segment }: Offer) => Math.max(steadyDistance, 3 * segment);

/** The distance that a dip calls for. The next one may be longer, but no viewer wants to be ready for an outage. */
const reserveFor = (offer: Offer, dip: number) => Math.min(2 * dip, 1.5 * steadyFor(offer));

/** The largest distance at which a player still gets each segment before it leaves the playlist. */
const deepest = ({ window, segment }: Offer) => window - 1.5 * segment;
