// The element weir-video shows a playback to Media Chrome as a video element with renditions, audio tracks and,
// for a channel, the DVR's time bar. Its child is the real video element.

import { signal } from "@preact/signals";
import { CustomVideoElement } from "custom-media-element";
import type Hls from "hls.js";
import { MediaTracksMixin } from "media-tracks";
import { languages } from "../memory/memory.ts";
import type { Shaka } from "../playback/dash.ts";
import { Playback } from "../playback/playback.ts";
import { inLanguage, type Track } from "../playback/tracks.ts";
import { Timeshift } from "./timeshift.ts";

export class WeirVideo extends MediaTracksMixin(CustomVideoElement) {
  /** CustomVideoElement calls these for the properties of a video element. */
  declare get?: (name: string) => unknown;
  declare set?: (name: string, value: unknown) => void;

  playback: Playback | undefined;
  readonly #timeshift = signal<Timeshift>();

  /** Only a channel has one. A component that reads it is rendered again when the element opens another stream. */
  get timeshift() {
    return this.#timeshift.value;
  }

  /** Loads the stream that `open` has prepared. The first call of play does that too. */
  begin = () => {};

  /** Prepares a stream, from some seconds of a video or Unix seconds of a channel on. */
  open(url: string, live: boolean, from?: number): Playback {
    const playback = new Playback(this.nativeEl);
    playback.hls.subscribe((hls) => hls && this.#showHLS(hls));
    playback.shaka.subscribe((shaka) => shaka && this.#showDASH(shaka));
    // A native player that takes over, as for AirPlay, brings its own tracks.
    playback.lifetime.on(this.nativeEl, "emptied", () => playback.native && this.#hideEngine());
    // Media Chrome and the engines all use the text tracks of the video element, which each load replaces.
    const { textTracks } = this.nativeEl;
    textTracks.onchange = () => {
      if (this.readyState > 1) this.#chosen.subtitles = [...textTracks].find((t) => t.mode === "showing")?.label ?? "";
    };
    this.playback = playback;
    this.begin = () => {
      if (playback.url) return;
      if (live && from) this.timeshift?.startAt(from);
      else playback.load({ url, live, position: from || undefined });
    };
    playback.lifetime.on(this.nativeEl, "play", this.begin);
    playback.lifetime.on(this.nativeEl, "loadeddata", () => playback.native && this.#chooseNatively());
    if (live) this.#showTimeshift(new Timeshift(playback, url));
    this.dispatchEvent(new Event("streamtypechange"));
    return playback;
  }

  /** Ends the stream. The element can then open another. */
  close() {
    this.playback?.lifetime.end();
    this.#timeshift.value = undefined;
    this.playback = this.get = this.set = undefined;
    this.audioTracks.onchange = this.videoRenditions.onchange = () => {};
    for (const old of [...this.audioTracks]) this.removeAudioTrack(old);
    this.#chosen = {};
  }

  get streamType() {
    return this.timeshift ? "live" : "on-demand";
  }

  /** Media Chrome would seek to live after each pause without this, which Timeshift decides. */
  readonly targetLiveWindow = Infinity;

  /** Media Chrome shows "live" from this position on. */
  get liveEdgeStart() {
    return this.timeshift?.isLive ? -Infinity : Infinity;
  }

  /** Makes positions count from the start of the bar. */
  #showTimeshift(shift: Timeshift) {
    const start = () => shift.oldest.value ?? shift.now;
    const range = (from: number, to: number) => ({ length: 1, start: () => from, end: () => to });
    const properties: Record<string, () => unknown> = {
      currentTime: () => Math.max(0, shift.date - start()),
      duration: () => Infinity,
      seekable: () => range(0, shift.now - start() + 0.001),
      buffered: () => range(0, 0),
    };
    this.get = (name) => properties[name]?.();
    this.set = (name, value) => {
      if (name === "currentTime") shift.seek(start() + Number(value));
      else Reflect.set(this.nativeEl, name, value);
    };
    this.#timeshift.value = shift;
    const grown = () => this.dispatchEvent(new Event("seekablechange"));
    shift.oldest.subscribe(() => {
      grown();
      this.dispatchEvent(new Event("timeupdate")); // The position counts from another start, even in a pause.
    });
    shift.playback.lifetime.every(1000, grown);
  }

  /** The viewer's choices, by name, which hold when the stream is loaded again. */
  #chosen: { rendition?: string; audio?: string; subtitles?: string } = {};

  /** Fills the menu of qualities. `select` receives an index, or -1 for the engine's own choice. */
  #showRenditions(all: Rendition[], select: (index: number) => void) {
    const nameOf = ({ height, bitrate }: Rendition) => `${height || bitrate}`;
    for (const old of [...this.videoTracks]) this.removeVideoTrack(old);
    const track = this.addVideoTrack("main");
    track.selected = true;
    all.forEach((r, i) => {
      if (!r.height || all.length < 2) return;
      const rendition = track.addRendition(`${i}`, r.width, r.height, undefined, r.bitrate);
      rendition.id = `${i}`;
      if (!this.videoRenditions.length || this.videoRenditions.selectedIndex < 0) {
        rendition.selected = nameOf(r) === this.#chosen.rendition;
      }
    });
    this.videoRenditions.onchange = () => {
      const rendition = this.videoRenditions[this.videoRenditions.selectedIndex];
      this.#chosen.rendition = rendition && nameOf(rendition);
      select(Number(rendition?.id ?? -1));
    };
  }

  #showAudio(all: { name: string; lang?: string; default: boolean }[], select: (index: number) => void) {
    for (const old of [...this.audioTracks]) this.removeAudioTrack(old);
    if (all.length < 2) return;
    const chosen =
      all.find((t) => t.name === this.#chosen.audio) ??
      inLanguage(all, languages().audio) ??
      all.find((t) => t.default) ??
      all[0];
    all.forEach((audio, i) => {
      const track = this.addAudioTrack("main", audio.name, audio.lang);
      track.id = `${i}`;
      track.enabled = audio === chosen;
    });
    this.audioTracks.onchange = () => {
      const track = [...this.audioTracks].find((t) => t.enabled);
      if (!track) return;
      this.#chosen.audio = track.label;
      select(Number(track.id));
    };
  }

  #hideEngine() {
    this.#showRenditions([], () => {});
    this.#showAudio([], () => {});
  }

  #showHLS(hls: Hls) {
    const { Events } = hls.constructor as typeof Hls;
    const showLevels = () =>
      this.#showRenditions(hls.levels, (i) => {
        if (hls.media) hls.nextLevel = i;
      });
    hls.on(Events.MANIFEST_PARSED, showLevels);
    hls.on(Events.LEVELS_UPDATED, showLevels);
    hls.on(Events.AUDIO_TRACKS_UPDATED, (_, { audioTracks }) =>
      this.#showAudio(audioTracks, (i) => {
        if (hls.media && hls.audioTrack !== i) hls.audioTrack = i;
      }),
    );
    hls.on(Events.SUBTITLE_TRACKS_UPDATED, (_, { subtitleTracks }) => {
      const track = this.#subtitlesAmong(subtitleTracks, (t) => t.name);
      if (track !== undefined) queueMicrotask(() => (hls.subtitleTrack = track ? subtitleTracks.indexOf(track) : -1));
    });
  }

  /** Returns the subtitles that the viewer wants: null for none, and undefined if the stream decides. */
  #subtitlesAmong<T extends Track>(all: T[], nameOf: (track: T) => string | null): T | null | undefined {
    const name = this.#chosen.subtitles;
    if (name !== undefined) return all.find((t) => nameOf(t) === name) ?? null;
    const { subtitles } = languages();
    if (subtitles === "off") return all.find((t) => t.forced && t.default) ?? null;
    return inLanguage(all, subtitles);
  }

  #chooseNatively() {
    const audios = [...this.audioTracks];
    const audio = inLanguage(audios, languages().audio);
    if (audio) for (const track of audios) track.enabled = track === audio;
    const texts = [...this.nativeEl.textTracks].filter(({ kind }) => kind === "subtitles" || kind === "captions");
    const subtitles = this.#subtitlesAmong(texts, (t) => t.label);
    if (subtitles !== undefined) for (const track of texts) track.mode = track === subtitles ? "showing" : "disabled";
  }

  #showDASH(shaka: Shaka) {
    shaka.addEventListener("loaded", () => {
      const videos = shaka.getVideoTracks();
      const audios = shaka.getAudioTracks();
      const isPlaying = () => this.playback?.shaka.value === shaka;
      this.#showRenditions(
        videos.map((t) => ({ width: t.width ?? 0, height: t.height ?? 0, bitrate: t.bandwidth })),
        (i) => {
          if (!isPlaying()) return;
          shaka.configure("abr.enabled", i < 0);
          if (videos[i]) shaka.selectVideoTrack(videos[i], true, 1);
        },
      );
      this.#showAudio(
        audios.map((t) => ({ name: t.label ?? t.language, lang: t.language, default: t.active })),
        (i) => isPlaying() && audios[i] && !shaka.getAudioTracks()[i]?.active && shaka.selectAudioTrack(audios[i]),
      );
      const subtitles = this.#subtitlesAmong(shaka.getTextTracks(), (t) => t.label);
      if (subtitles) shaka.selectTextTrack(subtitles);
    });
  }
}

interface Rendition {
  width?: number;
  height?: number;
  bitrate?: number;
}

customElements.define("weir-video", WeirVideo);
