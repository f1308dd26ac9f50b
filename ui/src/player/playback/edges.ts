// Moves hls.js off an edge that has gone silent, while there is still media in the buffer.
//
// An edge that sends nothing may be lost, or may wait for the encoder, or the viewer's line may be down. So the player
// first asks that edge for the time, which needs no origin. Without a response it asks the other edges of the steering
// manifest for its playlist, and moves to the best that responds while its own edge is still silent. It prefers those of
// its own zone, unless its buffer is short.
//
// A player that starts makes the move of its first manifest only once it can play, since a connection to another edge would
// delay its first frame by three round trips. With parts it moves at once, since a later move would pause the picture.

import type Hls from "hls.js";
import type {
  LevelDetails,
  LoaderContext,
  PlaylistLoaderConstructor,
  PlaylistLoaderContext,
  RetryConfig,
  SteeringManifest,
} from "hls.js";
import { bufferEnd } from "./buffer.ts";

// All times are in milliseconds.
const checkEvery = 50;
/** A response may be late by a quarter of the buffer, within these bounds. hls.js itself waits for ten seconds. */
const leastPatience = 200;
const mostPatience = 3000;
/** The least patience while the line's delay is unknown, or a connection has yet to be opened. */
const firstPatience = 1500;
/** A search begins anew after so long, since a request that was sent on a dead line is slow to recover. */
const longestSearch = 5000;
/** An edge that has told the time may be silent for at least so long again. */
const leastExcuse = 1000;
/** What a move takes at least, before the first segment begins to arrive. */
const timeToMove = 1500;
/** How long a neighbour can take for an object that the silent edge owns, with the default fetch.peer_timeout. */
const neighbourDelay = 3000;
/** For so long, manifests do not send the player back to an edge that it has left. Gossip needs less to notice a loss. */
const avoidFor = 60_000;
/** For so long after a move, a playlist may list parts that came from the former edge. */
const settlesIn = 20_000;
/** A playlist may time out so often in a row, after ten seconds each. */
const mostTimeouts = 30;

/** The pathway of the host that sent the multivariant playlist. weir's manifests clone all others from it. */
const entry = "_entry";

/** WEIR-NEAR lists the fallbacks that have room in the viewer's zone. Without it, the manifest's order holds. */
type Manifest = SteeringManifest & { "WEIR-NEAR"?: string[] };

/** Call it before hls loads its source. It acts only on steered streams, until the function that it returns is called. */
export function leaveSilentEdges(hls: Hls, video: HTMLVideoElement): () => void {
  const { Events } = hls.constructor as typeof Hls;
  const edges = new Edges(hls, video);
  const { xhrSetup, pLoader } = hls.config;
  const patient = patientLoader(hls);
  const steered = (_: unknown, loaded: { steeringManifest: SteeringManifest }) => {
    if (edges.steer(loaded.steeringManifest)) hls.config.pLoader = patient;
  };
  hls.config.xhrSetup = (xhr, url, context) => {
    edges.watch(xhr, url, context);
    return xhrSetup?.(xhr, url, context);
  };
  const updated = (event: string, { details }: { details: LevelDetails }) => {
    queueMicrotask(() => edges.makeFirstMove()); // hls.js is in the middle of an event.
    if (edges.hasJustMoved)
      declareBuffered(details, event === Events.LEVEL_UPDATED ? hls.mainForwardBufferInfo?.end : bufferEnd(video));
  };
  hls.on(Events.STEERING_MANIFEST_LOADED, steered);
  hls.on(Events.LEVEL_UPDATED, updated);
  hls.on(Events.AUDIO_TRACK_UPDATED, updated);
  return () => {
    hls.off(Events.LEVEL_UPDATED, updated);
    hls.off(Events.AUDIO_TRACK_UPDATED, updated);
    hls.off(Events.STEERING_MANIFEST_LOADED, steered);
    Object.assign(hls.config, { xhrSetup, pLoader });
    edges.release();
  };
}

/**
 * Tells hls.js which parts of a new edge's playlist it has from the former edge: those before the last one at which it
 * can continue. Otherwise it neither loads them nor gets past their segment, until the playlist drops them.
 */
function declareBuffered({ partList }: LevelDetails, end: number | undefined) {
  if (!partList || end === undefined) return;
  const next = partList.filter((part) => part.independent && part.start < end + part.duration / 3).pop();
  for (const part of partList.slice(0, next ? partList.indexOf(next) : 0)) {
    if (part.loaded) continue;
    part.elementaryStreams.audiovideo = {
      startPTS: part.start,
      endPTS: part.end,
      startDTS: part.start,
      endDTS: part.end,
    };
  }
}

const blocks = (context: LoaderContext) => (context as PlaylistLoaderContext).deliveryDirectives?.msn !== undefined;

/**
 * Returns a loader of playlists that keeps hls.js from leaving an edge while the encoder pauses or the line is down.
 * hls.js takes one timeout of the audio's playlist for a failure of the edge, and avoids that edge for five minutes.
 * This loader repeats such a request, so that {@link Edges} decides about silence. It also gives a blocking reload time
 * until the edge gives up, and then tries once more.
 */
function patientLoader({ config: { pLoader, loader, playlistLoadPolicy } }: Hls): PlaylistLoaderConstructor {
  const atOnce = { retryDelayMs: 0, maxRetryDelayMs: 0 };
  const blocking = { ...playlistLoadPolicy.default, errorRetry: { ...atOnce, maxNumRetry: 1 } };
  return class extends (pLoader ?? (loader as PlaylistLoaderConstructor)) {
    load(...[context, config, callbacks]: Parameters<InstanceType<PlaylistLoaderConstructor>["load"]>) {
      const timeoutRetry: RetryConfig = {
        ...atOnce,
        maxNumRetry: mostTimeouts,
        shouldRetry: (_config, _count, _isTimeout, _response, retry) => {
          // hls.js counts the time for a body from the first try, so none would be left for a later one.
          if (retry) this.stats.loading.start = performance.now();
          return retry;
        },
      };
      const loadPolicy = { ...(blocks(context) ? blocking : config.loadPolicy), timeoutRetry };
      super.load(context, { ...config, loadPolicy }, callbacks);
    }
  };
}

/** How long the player has waited for one host. */
class Silence {
  /** For each open request, when its next byte is due. */
  #open = new Map<XMLHttpRequest, number>();
  /** The same for requests that ended without a response. hls.js repeats those, which must not restart the wait. */
  #unanswered = Infinity;
  /** Before this time the host is not late, since it has just shown that it is there. */
  #excused = 0;
  /** When the host last sent anything. */
  heard = 0;
  /** When it last sent a byte to hls.js. */
  lastByte = 0;

  get overdue() {
    const due = Math.min(this.#unanswered, ...this.#open.values());
    return performance.now() - Math.max(due, this.#excused);
  }

  /** Follows a request that the host may hold for so long. */
  follow(xhr: XMLHttpRequest, hold: number) {
    const hear = () => {
      this.lastByte = performance.now();
      this.#open.set(xhr, this.lastByte);
      this.excuse(0);
    };
    xhr.addEventListener("loadstart", () => this.#open.set(xhr, performance.now() + hold));
    xhr.addEventListener("readystatechange", () => xhr.readyState === xhr.HEADERS_RECEIVED && hear());
    xhr.addEventListener("progress", ({ loaded }) => loaded && hear());
    xhr.addEventListener("loadend", () => {
      const due = this.#open.get(xhr) ?? Infinity;
      if (!xhr.status && due < performance.now()) this.#unanswered = Math.min(this.#unanswered, due);
      this.#open.delete(xhr);
    });
  }

  /** Notes a sign of life, after which the host may be silent for so long. */
  excuse(time: number) {
    this.heard = performance.now();
    this.#excused = this.heard + time;
    this.#unanswered = Infinity;
  }
}

class Edges {
  readonly hls: Hls;
  readonly video: HTMLVideoElement;
  /** The host name of each pathway. */
  #hosts = new Map<string, string>();
  /** The pathways of the last manifest. */
  #priority: string[] = [];
  /** Those of them that are worth a short wait, since they are in the viewer's zone. */
  #near: string[] = [];
  /** The pathways in the manifest's own order, in which another zone is second if it has room. */
  #listed: string[] = [];
  /** By host name. */
  #silences = new Map<string, Silence>();
  /** When the player left a pathway. */
  #left = new Map<string, number>();
  /** The host that the player used at the last check. */
  #used = "";
  #arrived = -Infinity;
  /** The blocking reloads that have been sent. */
  #tried = new WeakSet<LoaderContext>();
  #manifestUnanswered = false;
  /** Whether the player has yet to follow its first manifest. */
  #owesMove = false;
  #search: AbortController | undefined;
  #timer: ReturnType<typeof setInterval> | undefined;

  constructor(hls: Hls, video: HTMLVideoElement) {
    this.hls = hls;
    this.video = video;
  }

  release() {
    clearInterval(this.#timer);
    this.#owesMove = false;
    this.#search?.abort();
  }

  get hasJustMoved() {
    const unnoticed = (this.#hosts.get(this.#pathway) ?? this.#used) !== this.#used;
    return unnoticed || performance.now() - this.#arrived < settlesIn;
  }

  /** Takes each request of hls.js before it is opened. */
  watch(xhr: XMLHttpRequest, url: string, context: LoaderContext) {
    const target = new URL(url, location.href);
    if (`${context.type}` === "steering-manifest") {
      // hls.js would ask a lost edge for ever, and never hear of a drain. Any edge can steer.
      if (this.#manifestUnanswered && this.#used) xhr.open("GET", Object.assign(target, { hostname: this.#used }));
      xhr.addEventListener("loadend", () => (this.#manifestUnanswered = !xhr.status));
      return;
    }
    let hold = 0;
    if (blocks(context) && this.#tried.has(context)) {
      // The edge has waited in vain, so the second try takes the playlist as it is.
      xhr.open("GET", url.replace(/_HLS_(msn|part)=\d+&?/g, ""));
    } else if (blocks(context)) {
      this.#tried.add(context);
      hold = this.#untilUpdate;
    }
    this.#silence(target.hostname).follow(xhr, hold);
  }

  /** Takes each manifest before hls.js follows it. Returns false if the playlist has steering of its own. */
  steer(manifest: Manifest) {
    const priority = manifest["PATHWAY-PRIORITY"];
    const level = this.hls.levels[0];
    if (level?.pathwayId === entry) this.#hosts.set(entry, new URL(level.uri).hostname);
    if (!priority || !this.#hosts.has(entry)) return false;
    for (const clone of manifest["PATHWAY-CLONES"] ?? []) {
      const host = clone["URI-REPLACEMENT"].HOST;
      if (host) this.#hosts.set(clone.ID, host.toLowerCase());
    }
    // The manifest names another zone second for players that cannot tell a lost edge from a lost zone.
    const near = manifest["WEIR-NEAR"] ?? [];
    this.#near = priority.filter((id, i) => near.length > 0 && (i === 0 || near.includes(id)));
    this.#listed = [...priority];
    priority.sort((a, b) => Number(this.#near.includes(b)) - Number(this.#near.includes(a)));
    this.#priority = [...this.#leftOnesLast(priority)];
    this.#owesMove = this.#timer === undefined && this.#awaitsFirstSegment;
    if (this.#owesMove) priority.unshift(entry);
    this.#timer ??= setInterval(() => this.#check(), checkEvery);
    return true;
  }

  /** Follows the first manifest, if that is due and the player has not left its first edge for another reason. */
  makeFirstMove() {
    if (!this.#owesMove || this.#awaitsFirstSegment) return;
    this.#owesMove = false;
    if (this.#pathway === entry) this.hls.pathwayPriority = this.#priority;
  }

  get #awaitsFirstSegment() {
    const { hls, video } = this;
    const loadsParts = hls.lowLatencyMode && hls.latestLevelDetails?.partTarget;
    // While hls.js takes pieces of segments, its buffer is too short for a move.
    const isStarting = video.readyState < video.HAVE_FUTURE_DATA || hls.config.progressive;
    return this.#pathway === entry && !loadsParts && isStarting;
  }

  /** Sorts pathways in place. */
  #leftOnesLast(pathways: string[]) {
    const avoided = (id: string) => Number(performance.now() - (this.#left.get(id) ?? -Infinity) < avoidFor);
    return pathways.sort((a, b) => avoided(a) - avoided(b));
  }

  #silence(host: string) {
    const silence = this.#silences.get(host) ?? new Silence();
    this.#silences.set(host, silence);
    return silence;
  }

  get #pathway() {
    return this.hls.levels[0]?.pathwayId ?? "";
  }

  /** How long an edge should hold a blocking reload: until the next part, or the next segment. */
  get #untilUpdate() {
    const details = this.hls.latestLevelDetails;
    if (!details) return 0;
    const step = (this.hls.lowLatencyMode && details.partTarget) || details.targetduration;
    return 1000 * Math.max(step - details.age, 0);
  }

  /** The time within which a response normally begins on the viewer's line. */
  get #normalWait() {
    const known = this.hls.hasEnoughToStart && this.#silence(this.#used).lastByte > 0;
    return Math.max(2 * this.hls.ttfbEstimate || 0, known ? leastPatience : firstPatience);
  }

  get #patience() {
    const buffer = (1000 * (this.hls.mainForwardBufferInfo?.len ?? 0)) / (this.video.playbackRate || 1);
    return Math.max(Math.min(buffer / 4, mostPatience), this.#normalWait);
  }

  /** How long both video and audio last. */
  get #buffer() {
    return 1000 * ((bufferEnd(this.video) ?? 0) - this.video.currentTime);
  }

  /** Whether video and audio outlast a move and the download of a segment. */
  get #canWait() {
    const { hls } = this;
    const bits = (hls.loadLevelObj?.bitrate ?? 0) * (hls.latestLevelDetails?.targetduration ?? 0);
    const needed = Math.max(timeToMove, 4 * this.#normalWait) + (1000 * bits) / hls.bandwidthEstimate;
    return this.#buffer > needed;
  }

  #check() {
    this.makeFirstMove();
    const host = this.#hosts.get(this.#pathway);
    if (!host || !this.hls.loadingEnabled) return;
    if (host !== this.#used) {
      const stuck = this.#silence(this.#used).overdue > this.#normalWait;
      this.#arrive(host);
      // A manifest has moved the player, and hls.js still waits for a segment from the former edge.
      if (stuck) this.#restart();
    }
    if (this.#search || this.#silence(host).overdue < this.#patience) return;
    const search = new AbortController();
    this.#search = search;
    this.#seekAnother(host, search.signal).finally(() => {
      search.abort();
      this.#search = undefined;
    });
  }

  #arrive(host: string) {
    this.#arrived = performance.now();
    this.#used = host;
    this.#silence(host).excuse(0);
    this.#search?.abort();
  }

  /** Moves the player, if its host does not respond and another does. */
  async #seekAnother(host: string, signal: AbortSignal) {
    const playlist = this.hls.loadLevelObj?.uri;
    const others = this.#priority.filter((id) => (this.#hosts.get(id) ?? host) !== host);
    if (!playlist || !others.length) return;
    const silence = this.#silence(host);
    const began = performance.now();
    const wait = Math.max(this.#patience / 2, this.#normalWait);
    const ask = (url: URL, hostname: string, method: string) =>
      fetch(Object.assign(url, { hostname }), { method, signal, cache: "no-store" }).catch(() => undefined);
    /** Waits for so long or until something is found, and returns whether the host is still silent. */
    const staysSilent = async (time: number, found = () => false) => {
      const end = performance.now() + time;
      const silent = () => silence.heard < began && !signal.aborted;
      while (silent() && !found() && performance.now() < end) await new Promise((done) => setTimeout(done, 10));
      return silent();
    };

    // An edge that waits for its encoder is asked less and less often.
    const excuse = Math.min(Math.max(began - silence.lastByte, leastExcuse), longestSearch);
    ask(new URL("weir-time", playlist), host, "GET").then((response) => response && silence.excuse(excuse));
    if (!(await staysSilent(wait))) return;

    const asked = performance.now();
    const responded: string[] = [];
    const pending = new Set(others);
    for (const id of others) {
      ask(new URL(playlist), this.#hosts.get(id) ?? "", "HEAD").then((response) => {
        pending.delete(id);
        if (response?.ok) responded.push(id);
      });
    }
    const preferred = this.#preferred(others);
    const alive: string[] = [];
    for (const id of preferred) {
      ask(new URL("weir-time", playlist), this.#hosts.get(id) ?? "", "GET").then(
        (response) => response && alive.push(id),
      );
    }
    if (!(await staysSilent(longestSearch, () => responded.length > 0)) || !responded.length) return;
    // A slow response means that the line was down. Then the player's own edge is about to respond too.
    if (!(await staysSilent(Math.min(performance.now() - asked, wait)))) return;
    // Another edge may respond first only because it steers the player, which has a connection to it.
    const hasBest = () => !preferred.length || preferred.some((id) => responded.includes(id));
    if (!(await staysSilent(asked + wait - performance.now(), hasBest))) return;
    // A neighbour that gets the playlist from the silent edge needs two seconds to give that up.
    const expectsNeighbour = () => !hasBest() && alive.some((id) => pending.has(id));
    if (!(await staysSilent(longestSearch, () => !expectsNeighbour() || !this.#canWait))) return;
    const ranked = [...new Set([...preferred, ...others])];
    this.#restart(() => ranked.some((id) => responded.includes(id) && this.#moveTo(id)));
  }

  /**
   * Returns those of some pathways that are worth a short wait. A neighbour that has the playlist may still wait for the
   * silent edge, which owns a share of the zone's other objects. So with a short buffer, the manifest's order holds.
   */
  #preferred(pathways: string[]) {
    const near = pathways.filter((id) => this.#near.includes(id));
    if (!near.length || this.#buffer >= neighbourDelay) return near;
    return this.#leftOnesLast(this.#listed.filter((id) => pathways.includes(id))).slice(0, 1);
  }

  /** Returns whether hls.js has moved. It refuses a pathway that has failed in the last five minutes. */
  #moveTo(id: string) {
    const from = this.#pathway;
    this.hls.pathwayPriority = [id, from];
    if (this.#pathway !== id) {
      this.#priority = this.#priority.filter((other) => other !== id);
      return false;
    }
    this.#left.set(from, performance.now());
    this.#left.delete(id);
    this.hls.pathwayPriority = this.#leftOnesLast([...new Set([id, ...this.#priority, from])]);
    this.#arrive(this.#hosts.get(id) ?? "");
    return true;
  }

  /** Ends the open requests, and repeats them after a move. The buffer and the position stay. */
  #restart(move?: () => void) {
    const { hls } = this;
    // Without a position hls.js would continue at the live edge, and leave a hole in the buffer.
    const position = hls.hasEnoughToStart ? this.video.currentTime : hls.config.startPosition;
    hls.stopLoad();
    move?.();
    hls.startLoad(position);
  }
}
