// Plays a stream in a video element, by hls.js, Shaka or natively.

import { signal } from "@preact/signals";
import type Hls from "hls.js";
import { breakStartDeadlock } from "../../deadlock.ts";
import { cannotDecrypt, decryption, type Locked, lockOf } from "../../decrypt.ts";
import { field, obeyingURL } from "../ceiling/ceiling.ts";
import { limitDASH, limitHLS } from "../ceiling/engines.ts";
import { type Engine, loadHls, loadInterstitials } from "../page/scripts.ts";
import { isTelevision } from "../remote/keys.ts";
import { wantsDASH } from "../service/link.ts";
import { Failure, isFinal, isTransient, problemOf, request } from "../service/problem.ts";
import { atOrigin, atSite, hasPeers, inCluster, loadFailover } from "../service/site.ts";
import { hasAirPlay, isWireless, offerAirPlay, wirelessChanged } from "./airplay.ts";
import { followMPDs, newShaka, type Shaka, type ShakaError, shakaLock, statusOf } from "./dash.ts";
import { Device } from "./device.ts";
import { leaveSilentEdges } from "./edges.ts";
import { errorController } from "./errors.ts";
import { Lifetime } from "./lifetime.ts";
import { pageLine } from "./line.ts";
import { Live } from "./live.ts";
import { hasMediaSource, isWebKit, startsSteady } from "./platform.ts";
import { inspect, pinnedURL, steadyURL } from "./playlists.ts";
import { preference } from "./preference.ts";
import { FirstSegments } from "./progressive.ts";
import { Recovery } from "./recovery.ts";
import { cmcd, Reports } from "./reports.ts";
import { withSession } from "./session.ts";
import { type Fetched, HeadStart, measureLine, quickStart, seekQuickly, withoutCMCD } from "./start.ts";
import { holdSubtitles } from "./subtitles.ts";

/** An iPhone has no MediaSource. Its own player saves power, and has AirPlay. */
export const native = !hasMediaSource();

export interface Source {
  /** The multivariant playlist. The MPD lies beside it. */
  url: string;
  /** Whether this is a channel at its live edge. */
  live: boolean;
  /** The seconds at which to start. Without it, the playlist decides. */
  position?: number;
}

/** Shaka takes a while to free the video element, also for the next title. */
let detached: Promise<unknown> | undefined;

/** Without that script, the stream plays without its interstitials. */
async function addInterstitials({ DefaultConfig }: Engine) {
  try {
    DefaultConfig.interstitialsController ??= (await loadInterstitials()).InterstitialsController;
  } catch (error) {
    console.warn("The interstitials are left out.", error);
  }
}

/** What a playback uses of failover.js. */
export interface Follower {
  follow: (playback: Playback) => void;
}

export class Playback {
  readonly video: HTMLVideoElement;
  native = native;
  /** Its end frees the video element for another title. */
  readonly lifetime = new Lifetime();
  /** Each load has a new instance of one of the engines. */
  readonly hls = signal<Hls>();
  readonly shaka = signal<Shaka>();
  readonly reports: Reports;
  source: Source = { url: "", live: false };
  /** In a cluster, the scheme, host and port of the edge that has taken this load. */
  edge: string | undefined;
  /** Forgets an edge that has been silent for too long, and returns whether it has. failover/lease.ts provides it. */
  declare hasLostEdge?: () => boolean;

  readonly #wanted = signal(true);
  readonly #recovery: Recovery;
  #loads = 0;
  #opening = false; // The first request is under way in a cluster, where it is repeated if necessary.
  #edgeFailed = false; // The edge is silent or full, so the recovery asks at the source's address.
  #badMedia = false; // The engine has given up for what it has loaded.
  #encrypted = false; // The native player has met media that it cannot decrypt.
  #lock: Locked | undefined; // why the engine has left the stream to the native player, until that shows a frame
  #suspended = false; // A television has hidden the app, and the stream is yet to be loaded again.
  #edges: [first: string, steered: string] | undefined;
  #interstitials = false; // A playlist has had some.
  #wholeSegments = false; // A start with a part of a segment has failed.
  #steadyURL: string | undefined; // if the engine plays that form
  #noSteady = false;
  #live: Live | undefined;
  #resume: number | undefined; // the date at which a channel was interrupted
  #release: (() => void) | undefined;
  #withdrawAirPlay: (() => void) | undefined;

  constructor(video: HTMLVideoElement) {
    this.video = video;
    this.reports = new Reports(video, this);
    this.#recovery = new Recovery(
      video,
      {
        source: () => (this.edge && !this.#edgeFailed ? { ...this.source, url: pinnedURL(this.url) } : this.source),
        wanted: () => this.wanted && !this.#opening && !this.#suspended,
        load: () => this.load(),
        stop: () => this.#stop(),
        resume: () => this.#resumeHLS(),
        doubtEdge: () => (this.#edgeFailed = true),
        tryOtherEdge: () => this.#tryOtherEdge(),
        lacksForm: () => this.#lacksSteady(),
      },
      this.lifetime,
    );
    this.lifetime.atEnd(() => this.#stop());
    const on = (type: keyof HTMLVideoElementEventMap, listener: () => void) => this.lifetime.on(video, type, listener);
    on("play", () => {
      this.#wanted.value = true;
      if (this.#suspended) this.load(this.source);
    });
    on("loadeddata", () => (this.#lock = undefined));
    on("pause", () => (this.#wanted.value &&= video.ended || !!video.error || video.readyState < 2));
    on("playing", () => hasPeers() && this.#follow());
    on("ended", () => this.source.live && this.#fail());
    // A channel that has ended would play its last segments like a video.
    on("loadedmetadata", () => this.native && this.source.live && Number.isFinite(video.duration) && this.#offAir());
    // A native player requests no licences. An iPhone can also run hls.js, through its ManagedMediaSource.
    on("encrypted", () => {
      if (!this.native) return;
      if (this.#lock) return this.#fail(this.#lock);
      this.#encrypted = true;
      this.native = false;
      this.load();
    });
    on("error", () => {
      this.reports.error(`media error ${video.error?.code}`);
      this.#badMedia = true;
      this.#fail(this.#lock);
    });
    if (hasAirPlay()) this.#followAirPlay();
    let preferred = preference.value;
    const unsubscribe = preference.subscribe((choice) => {
      if (choice === preferred) return;
      preferred = choice;
      if (this.#loads && this.source.live && this.wanted) this.load(this.source);
    });
    this.lifetime.atEnd(unsubscribe);
  }

  /** What keeps the stream from playing. */
  get problem() {
    return this.#recovery.problem;
  }

  /** Whether the viewer wants to play. The element also pauses when it is emptied. */
  get wanted() {
    return this.#wanted.value;
  }

  /** The source's URL at the edge that serves it. */
  get url() {
    this.hasLostEdge?.(); // It may change the source.
    return this.atEdge(this.source.url);
  }

  atEdge(url: string) {
    this.hasLostEdge?.();
    return this.edge ? atOrigin(url, this.edge) : atSite(url);
  }

  /** Directs the page's requests and the next load to the page's address. */
  forgetEdge() {
    this.edge = this.#edges = undefined;
    this.source = { ...this.source, url: atOrigin(this.source.url, location.origin) };
  }

  get bitrate() {
    const hls = this.hls.value;
    return (
      hls?.levels[hls.currentLevel]?.bitrate ?? this.shaka.value?.getVariantTracks().find((t) => t.active)?.bandwidth
    );
  }

  /** The Unix seconds at which the frame on the screen was captured. */
  get date(): number | undefined {
    const video: HTMLVideoElement & { getStartDate?(): Date } = this.video;
    if (video.readyState < 1) return undefined;
    const shaka = this.shaka.value;
    if (shaka?.isDynamic()) return Number(shaka.getPlayheadTimeAsDate()) / 1000;
    // The MPD of a span that is over counts from the span's start.
    if (shaka) return Number(/\/@(\d+)/.exec(this.url)?.[1]) + video.currentTime || undefined;
    const ms = this.native
      ? Number(video.getStartDate?.()) + 1000 * video.currentTime
      : Number(this.hls.value?.playingDate);
    return ms ? ms / 1000 : undefined;
  }

  get latency(): number | undefined {
    const seconds = Date.now() / 1000 - (this.date ?? 0);
    return this.source.live && this.video.played.length && seconds > 0 && seconds < 3600 ? seconds : undefined;
  }

  /** Whether a channel plays much further behind live than the line calls for. */
  get late() {
    return this.#live?.late ?? false;
  }

  /** The times of the video element to which it can seek. */
  get range() {
    const { seekable } = this.video;
    return this.shaka.value?.seekRange() ?? { start: 0, end: seekable.length ? seekable.end(0) : 0 };
  }

  /** Plays a source, or else the present one from where it stands. */
  load(source?: Source) {
    if (this.lifetime.ended) return;
    // Only now, so that listeners which note the position come first.
    if (!this.#loads && isTelevision()) this.lifetime.on(document, "visibilitychange", () => this.#followVisibility());
    // Emptying the element drops its pending events, such as that of a call of play just before.
    if (!this.video.paused) this.#wanted.value = true;
    this.hasLostEdge?.();
    this.#stop();
    // Media that have failed would fail again, so a channel then continues live.
    if (source || this.#badMedia || this.#recovery.exhausted) this.#resume = undefined;
    this.#badMedia = false;
    if (source) this.#edges = undefined;
    this.source = source ?? this.source;
    this.#suspended = isTelevision() && document.hidden;
    if (this.#suspended) return;
    this.#recovery.attempt();
    this.reports.start();
    if (this.native) {
      this.#loadNatively();
    } else if (wantsDASH) {
      this.#loadDASH();
    } else {
      this.#loadHLS();
    }
  }

  /** A hidden app must free a television's decoder and its line. Other devices play on, as for radio. */
  #followVisibility() {
    if (isFinal(this.problem.value ?? "")) return;
    if (document.hidden) {
      this.#suspended = true;
      this.#stop();
    } else if (this.#suspended && (this.wanted || !this.source.live)) {
      // A paused channel waits for Play, and so keeps its place in the DVR.
      this.load(this.source);
    }
  }

  /** Leaves a title to the native player once it is sent to a receiver, which then requests the stream itself. */
  #followAirPlay() {
    const { video, lifetime } = this;
    this.native ||= isWireless(video);
    // Safari may have emptied the element by the time that it tells of the receiver.
    lifetime.on(video, "timeupdate", () => this.#notePosition());
    lifetime.on(video, wirelessChanged, () => {
      if (this.native || !isWireless(video) || video.mediaKeys) return;
      this.native = true;
      if (this.#loads) this.load();
    });
  }

  #offerAirPlay() {
    if (hasAirPlay() && !this.#encrypted) this.#withdrawAirPlay = offerAirPlay(this.video, this.url);
  }

  /**
   * Makes a load's first request for the engine, and so learns which edge takes the viewer, or how long they have to wait.
   * After any other failure the engine repeats the request, and learns why.
   */
  async #open(url: string): Promise<Fetched | undefined> {
    const load = this.#loads;
    const awaited = () => load === this.#loads;
    this.#opening = inCluster();
    try {
      const response = await request(this.native ? url : withSession(url), {}, awaited);
      if (!awaited()) return undefined;
      this.#arrive(response.url);
      if (isTransient(this.problem.value)) this.problem.value = undefined;
      const cmsd = response.headers.get(field);
      return { url: withoutCMCD(response.url), data: await response.text(), arrived: performance.now(), cmsd };
    } catch (error) {
      const lost = inCluster() && !(error instanceof Failure);
      if (awaited() && lost) this.#tryOtherEdge();
      if (awaited() && (lost || problemOf(error) === "busy")) this.#recovery.postpone(error);
      return undefined;
    } finally {
      if (awaited()) this.#opening = false;
    }
  }

  /** Notes where a multivariant playlist or an MPD has come from. */
  #arrive(url: string) {
    const { origin, pathname } = new URL(".", url);
    // An edge keeps the path. Another maker's origin may redirect to a host that must not learn the token.
    if (!inCluster() || pathname !== new URL(".", this.source.url).pathname) return;
    this.edge = origin;
    if (origin !== location.origin) this.#follow();
  }

  /** Without that script, the recovery still finds another edge, but takes longer. */
  async #follow() {
    (await loadFailover<Follower>().catch(() => undefined))?.follow(this);
  }

  async #loadNatively() {
    const load = this.#loads;
    const { position } = this.source;
    const form = position ? this.source.url : this.#chooseForm();
    // A native player does not tell where it was redirected to.
    if (inCluster()) await this.#open(form);
    if (detached) await detached;
    if (load !== this.#loads) return;
    const url = this.edge ? pinnedURL(this.atEdge(form)) : atSite(form);
    this.video.src = position ? `${url}#t=${position}` : url;
    this.#play();
  }

  async #loadHLS() {
    const load = this.#loads;
    // Safari's line is measured by the download of the engine, so Live alone sees to its distance.
    const url = obeyingURL(this.#formOf(isTelevision() && preference.value !== "lowest"));
    const top = this.#open(url);
    const adapts = this.source.live && !this.#resume && preference.value !== "lowest";
    const headStart = new HeadStart(url, top, adapts);
    const engine = await loadHls().catch(() => undefined);
    if (engine && this.#interstitials) await addInterstitials(engine);
    if (load !== this.#loads) return;
    if (!engine) {
      this.#recovery.fail("unreachable");
    } else if (engine.isSupported()) {
      this.#startHLS(engine, headStart, top);
    } else if (this.#encrypted) {
      this.#fail(cannotDecrypt());
    } else {
      this.native = true;
      this.load();
    }
  }

  #startHLS(engine: Engine, headStart: HeadStart, top: Promise<Fetched | undefined>) {
    const { live, position } = this.source;
    const url = this.#steadyURL ?? this.source.url;
    const { Events, ErrorTypes, ErrorDetails } = engine;
    const line = pageLine();
    const adapt = (base: Hls["config"]["loader"]) => headStart.loader(holdSubtitles(base, this.video));
    const loader = adapt(engine.DefaultConfig.loader);
    const firstSegments = new FirstSegments(() => {
      if (this.hls.value !== hls) return;
      this.#wholeSegments = true;
      this.load();
    });
    const hls: Hls = new engine({
      ...quickStart(line),
      ...decryption(engine, undefined, loader),
      loader: firstSegments.loader(engine, loader, adapt),
      errorController: errorController(engine),
      cmcd: cmcd(),
      startPosition: position ?? -1,
      liveDurationInfinity: live,
      capLevelToPlayerSize: true,
      // That controller starts the stream a second time, at a position of its own. Only other origins need it.
      ...(!this.#interstitials && { interstitialsController: undefined }),
    });
    hls.once(Events.MANIFEST_LOADED, (_, loaded) => this.#arrive(loaded.url));
    hls.once(Events.LEVEL_LOADED, (_, { details }) => live && !details.live && queueMicrotask(() => this.#offAir()));
    hls.on(Events.ERROR, (_, error) => {
      const { type, details, fatal, response } = error;
      const failed = type === ErrorTypes.NETWORK_ERROR && details !== ErrorDetails.INTERNAL_ABORTED;
      // The player of a channel that is off air has no error to report.
      if ((fatal || failed) && (hls.levels.length || !response?.code)) this.reports.error(details);
      const lock = lockOf(error);
      this.#badMedia ||= fatal && !failed;
      if (fatal || (lock && lock !== "unlicensed")) this.#fail(lock);
      else if (response?.code === 403) this.#recovery.ask();
    });
    // After media that the browser refuses, hls.js attaches a new source, which pauses the element.
    hls.on(Events.MEDIA_ATTACHED, () => this.video.readyState || this.#play());
    const restart = () => this.hls.value === hls && this.load();
    hls.on(Events.LEVEL_LOADED, (_, { levelInfo, details }) => {
      if (hls.pathways.length > 1) this.#edges = [this.#edges?.[0] ?? new URL(url).host, new URL(levelInfo.uri).host];
      if (this.#interstitials || !Object.values(details.dateRanges).some((range) => range?.isInterstitial)) return;
      this.#interstitials = true;
      queueMicrotask(restart);
    });
    const device = new Device();
    hls.once(Events.DESTROYING, () => device.release());
    measureLine(hls, line, device);
    headStart.attach(hls);
    limitHLS(hls, top);
    breakStartDeadlock(hls);
    const steady = startsSteady(preference.value, false, line.rate);
    this.#live = live ? new Live(hls, this.video, { line, device, from: this.#resume, steady, restart }) : undefined;
    if (!live) seekQuickly(hls);
    else if (!this.#wholeSegments) firstSegments.attach(hls, line);
    this.#release = leaveSilentEdges(hls, this.video);
    this.hls.value = hls;
    hls.loadSource(obeyingURL(url));
    hls.attachMedia(this.video);
    this.#offerAirPlay();
    this.#play();
  }

  async #loadDASH() {
    const { live, position } = this.source;
    const load = this.#loads;
    const failed = (error: ShakaError, fatal = error.severity === 2) => {
      if (load !== this.#loads) return;
      this.reports.error(`shaka ${error.code}`);
      if (fatal) this.#fail(shakaLock(error));
      else if (statusOf(error) === 403) this.#recovery.ask();
    };
    try {
      const [shaka] = await Promise.all([newShaka(), detached]);
      if (load !== this.#loads) return void shaka.destroy();
      this.shaka.value = shaka;
      shaka.addEventListener("error", (event) => failed((event as CustomEvent).detail));
      shaka.addEventListener("manifestparsed", () => {
        if (!live) shaka.updateStartTime(shaka.seekRange().start + (position ?? 0));
      });
      const url = obeyingURL(this.#chooseForm().replace(/\.m3u8(?=$|\?)/, ".mpd"));
      const [mpd] = await Promise.all([this.#open(url), shaka.attach(this.video)]);
      if (load !== this.#loads) return;
      await limitDASH(shaka, mpd, () => load === this.#loads);
      await followMPDs(shaka, mpd, (from) => load === this.#loads && this.#arrive(from));
      await shaka.load(mpd?.url ?? atSite(url), null, "application/dash+xml");
      if (load !== this.#loads) return;
      this.#offerAirPlay();
      if (live && !shaka.isDynamic()) this.#offAir();
      else this.#play();
    } catch (thrown) {
      const error = thrown as ShakaError;
      if (load !== this.#loads) return;
      // The player of a channel that is off air has no error to report.
      if (!statusOf(error)) return failed(error, true);
      if (!`${error.data[2]}`.startsWith("no_dash")) return this.#fail();
      // A title in MPEG-TS or with AES-128 has no MPD.
      this.#detach();
      await detached;
      if (load === this.#loads) this.#loadHLS();
    }
  }

  /** Returns the URL for Shaka or a native player. The page cannot set their latency, but can choose the steady form. */
  #chooseForm() {
    const line = pageLine();
    const chosen = preference.value;
    const weak = chosen === "auto" && line.isWeak();
    return this.#formOf(chosen === "steady" || weak || startsSteady(chosen, this.native, line.rate));
  }

  /** Returns the URL to load, and notes whether it is that of the steady form. */
  #formOf(steady: boolean) {
    const { url, live } = this.source;
    this.#steadyURL = live && steady && !this.#noSteady ? steadyURL(url) : undefined;
    return this.#steadyURL ?? url;
  }

  /** Returns whether the channel is there, but its steady form is not. Other makers' origins lack it. */
  async #lacksSteady() {
    if (!this.#steadyURL) return false;
    const problem = await inspect(this.#steadyURL).catch(problemOf);
    this.#noSteady = problem === "unknown";
    return this.#noSteady;
  }

  #detach() {
    detached = this.shaka.value?.destroy() ?? detached;
    this.shaka.value = undefined;
  }

  /** Where a browser allows no sound without a click, the stream starts muted. */
  #play() {
    if (!this.wanted) return;
    this.video.play().catch((error: DOMException) => {
      if (error.name !== "NotAllowedError") return; // A later load has aborted it, or the event error follows.
      if (this.video.muted) {
        this.#wanted.value = false;
      } else {
        this.video.muted = true;
        this.#play();
      }
    });
  }

  #notePosition() {
    if (this.source.live || !this.video.readyState) return;
    this.source = { ...this.source, position: this.video.currentTime - this.range.start };
  }

  /** Frees the engine, and notes where to resume. */
  #stop() {
    const video = this.video;
    this.#notePosition();
    if (video.played.length) this.#resume = this.date;
    this.#steadyURL = undefined;
    this.edge = undefined;
    this.#opening = this.#edgeFailed = false;
    this.#loads++;
    this.#recovery.stopped();
    this.#live?.release();
    this.#live = undefined;
    this.#release?.();
    this.#release = undefined;
    this.hls.value?.destroy();
    this.hls.value = undefined;
    this.#withdrawAirPlay?.();
    this.#withdrawAirPlay = undefined;
    this.#detach();
    if (video.hasAttribute("src")) {
      video.removeAttribute("src");
      video.load();
    }
  }

  #offAir() {
    this.#stop();
    this.#fail();
  }

  #fail(lock?: Locked) {
    if (lock !== "insecure" && lock !== "undecryptable") return this.#recovery.fail(lock ?? "unplayable");
    // The engine is in the middle of an event, and may report the same failure again.
    if (this.native && (this.hls.value || this.shaka.value)) return;
    if (this.#mayDecryptNatively(lock)) {
      this.#lock = lock;
      this.native = true;
      queueMicrotask(() => this.load());
    } else {
      queueMicrotask(() => this.#stop());
      this.problem.value = lock;
    }
  }

  /** Safari has no ClearKey, but its own player fetches the key that a playlist names, even without HTTPS. */
  #mayDecryptNatively(lock: Locked) {
    if (this.native || this.#encrypted || (lock === "insecure" && !isWebKit())) return false;
    return !!this.video.canPlayType("application/vnd.apple.mpegurl");
  }

  /** Steering may have moved the engine off the page's edge, which may be lost. The two take turns then. */
  #tryOtherEdge() {
    if (!this.#edges) return;
    const [first, steered] = this.#edges;
    const url = new URL(this.source.url);
    url.host = url.host === first ? steered : first;
    this.source = { ...this.source, url: url.href };
  }

  /** Has hls.js load again what it has waited for, and returns whether it is fit to. */
  #resumeHLS() {
    const hls = this.hls.value;
    // A steered one may have struck off edges that it could not reach.
    if (!hls?.hasEnoughToStart || this.#badMedia || this.#edges) return false;
    // The recovery has reached another address than the engine would use.
    if (this.url !== atSite(this.source.url)) return false;
    hls.stopLoad();
    hls.startLoad(this.video.currentTime);
    return true;
  }
}
