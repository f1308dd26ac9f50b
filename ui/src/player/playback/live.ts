// Lets hls.js play a channel as the policy of latency.ts says.

import type Hls from "hls.js";
import type { LevelDetails, PlaylistLoaderConstructor } from "hls.js";
import { bufferEnd, loadedAhead } from "./buffer.ts";
import type { Device } from "./device.ts";
import { type Offer, Policy, startFor } from "./latency.ts";
import type { Line } from "./line.ts";
import { keepsSpeed } from "./platform.ts";
import { preference } from "./preference.ts";

const now = () => performance.now() / 1000;

/** A delay of the device shows as a lag of the downloads only with a later playlist, within so many seconds. */
const lagShowsWithin = 4;

/** The shares of the line's rate that a variant may take: a higher one, and the present or a lower one. */
const shares = {
  parts: { abrBandWidthUpFactor: 0.7, abrBandWidthFactor: 0.95 },
  segments: { abrBandWidthUpFactor: 0.8, abrBandWidthFactor: 0.95 },
  filling: { abrBandWidthUpFactor: 0, abrBandWidthFactor: 0.7 },
};

function offerOf(details: LevelDetails): Offer {
  const { partTarget, partHoldBack, holdBack, targetduration } = details;
  return {
    holdBack: (partTarget && partHoldBack) || holdBack || 3 * targetduration,
    segment: targetduration,
    part: partHoldBack ? partTarget : 0,
    window: details.edge - details.fragmentStart,
  };
}

/** Returns how far the first media from a date on are behind the playlist's end. The date is in Unix seconds. */
function distanceOf(details: LevelDetails, date: number): number {
  const next = details.fragments.find((f) => !f.gap && (f.endProgramDateTime ?? 0) > 1000 * date);
  if (!next) return 0;
  const into = date - (next.programDateTime ?? 0) / 1000;
  // Before any other segment, the time in between is one in which the channel had nothing.
  return details.edge - next.start - (next === details.fragments[0] ? into : Math.max(into, 0));
}

/** Moves a distance to the middle of its segment. Near either end, the audio might start with another segment. */
function toMiddle(details: LevelDetails, distance: number): number {
  const segment = details.fragments.find(({ end }) => end > details.edge - distance);
  return segment ? details.edge + details.age - (segment.start + segment.duration / 2) : distance;
}

export interface LiveOptions {
  line: Line;
  device: Device;
  /** The Unix seconds at which an interrupted viewer continues. */
  from: number | undefined;
  /** Whether to stay at the steady distance, whatever the line. */
  steady: boolean;
  /** Starts the channel anew. It is called only before the first frame. */
  restart: () => void;
}

export class Live {
  readonly hls: Hls;
  readonly video: HTMLVideoElement;
  readonly options: LiveOptions;
  readonly #policy: Policy;
  readonly #timer: number;
  readonly #sought = () => this.#policy.sought();
  #hasStartPosition = false;
  #started = false;
  #startedWeak: boolean;

  constructor(hls: Hls, video: HTMLVideoElement, options: LiveOptions) {
    this.hls = hls;
    this.video = video;
    this.options = options;
    const { line } = options;
    this.#startedWeak = line.isWeak();
    this.#policy = new Policy(now(), line.reserve, this.#startedWeak);
    // The page loads the channel again for another choice.
    this.#policy.preference = options.steady ? "steady" : preference.value;
    this.#policy.keepsSpeed = keepsSpeed();
    hls.config.pLoader = waitingLoader(hls);
    const { Events, ErrorDetails } = hls.constructor as typeof Hls;
    // hls.js empties its buffer for another language or quality.
    hls.on(Events.BUFFER_FLUSHED, () => this.#policy.sought());
    hls.on(Events.LEVEL_UPDATED, (_, { details }) => {
      if (!details.live) return;
      if (this.#hasStartPosition) this.#check();
      else this.#setStartPosition(details);
    });
    video.addEventListener("seeking", this.#sought);
    hls.on(Events.ERROR, (_, { details }) => {
      if (details === ErrorDetails.BUFFER_STALLED_ERROR) this.#policy.stalled();
    });
    this.#timer = setInterval(() => this.#check(), 250);
  }

  /** Whether the viewer is so far behind that they may prefer a jump to catching up. */
  get late(): boolean {
    const details = this.hls.latestLevelDetails;
    if (!details || !this.#started) return false;
    const offer = offerOf(details);
    return details.edge - this.video.currentTime > this.#policy.target(offer) + Math.max(10, 2 * offer.segment);
  }

  release() {
    clearInterval(this.#timer);
    this.video.removeEventListener("seeking", this.#sought);
    this.video.playbackRate = 1;
  }

  /** Tells hls.js where to start. */
  #setStartPosition(details: LevelDetails) {
    const { hls, options } = this;
    const policy = this.#policy;
    const offer = offerOf(details);
    const resumes = options.from !== undefined && details.hasProgramDateTime;
    let distance = resumes ? policy.landing(offer, distanceOf(details, options.from ?? 0)) : policy.target(offer);
    policy.plan(offer, distance, 0);
    if (!resumes && !policy.parts && distance > offer.holdBack) {
      // The first segment then lasts until the second has come.
      hls.config.startOnSegmentBoundary = true;
      distance = toMiddle(details, startFor(distance, offer.segment));
    }
    this.#setLoading();
    hls.targetLatency = distance;
    this.#hasStartPosition = true;
  }

  #check() {
    const { hls, video } = this;
    const { line, device, restart } = this.options;
    const policy = this.#policy;
    const details = hls.latestLevelDetails;
    // An interstitial has the video element for itself.
    if (!details?.live || !hls.media) return;
    this.#started ||= video.played.length > 0 && hls.hasEnoughToStart;
    if (!this.#started) {
      // The line is not the one that the browser remembers.
      if (!this.#startedWeak && line.isWeak() && policy.parts && preference.value === "auto") {
        this.#startedWeak = true;
        queueMicrotask(restart); // hls.js may be in the middle of an event.
      }
      return;
    }
    if (video.paused) return policy.sought();

    const offer = offerOf(details);
    const distance = details.edge - video.currentTime;
    // What follows the buffer has left the playlist. hls.js would go on at live or at the oldest segment, by chance.
    const end = bufferEnd(video) ?? video.currentTime;
    if (end < details.fragmentStart - hls.config.maxFragLookUpTolerance) {
      video.currentTime = Math.max(details.fragmentStart, details.edge - policy.landing(offer, distance));
      return;
    }
    if (!video.seeking) {
      const weak = line.isWeak(hls.levels[hls.currentLevel]?.bitrate);
      const busy = device.delayWithin(lagShowsWithin);
      policy.observe(offer, { now: now(), distance, buffer: loadedAhead(video), age: details.age, weak, busy });
    }
    line.reserve = policy.reserve;
    this.#setLoading();
    hls.targetLatency = policy.target(offer);
    if (video.playbackRate !== policy.speed) video.playbackRate = policy.speed;
  }

  /** Tells hls.js what to load. It chooses a channel's variant by the line's rate alone, whatever the buffer. */
  #setLoading() {
    const { parts, filling } = this.#policy;
    this.hls.lowLatencyMode = parts;
    Object.assign(this.hls.config, filling ? shares.filling : parts ? shares.parts : shares.segments);
  }
}

/**
 * Returns a loader of playlists that waits for the next whole segment. hls.js gives a blocking reload less than a
 * segment's time even without parts, and takes the timeout for a fault of the variant.
 */
function waitingLoader(hls: Hls): PlaylistLoaderConstructor {
  const { pLoader, loader, playlistLoadPolicy } = hls.config;
  const { maxTimeToFirstByteMs, maxLoadTimeMs } = playlistLoadPolicy.default;
  return class extends (pLoader ?? (loader as PlaylistLoaderConstructor)) {
    load(...[context, config, callbacks]: Parameters<InstanceType<PlaylistLoaderConstructor>["load"]>) {
      const loadPolicy = { ...config.loadPolicy, maxTimeToFirstByteMs, maxLoadTimeMs };
      super.load(context, hls.lowLatencyMode ? config : { ...config, loadPolicy }, callbacks);
    }
  };
}
