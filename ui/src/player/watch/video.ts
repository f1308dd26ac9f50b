// The element weir-video shows a playback to Media Chrome as a video element with renditions, audio tracks and,
// for a channel, the DVR's time bar. Its child is the real video element.

import { signal } from "@preact/signals";
import { CustomVideoElement } from "custom-media-element";
import type Hls from "hls.js";
import { MediaTracksMixin } from "media-tracks";
import { languages } from "../memory/memory.ts";
import type { Shaka } from "../playback/dash.ts";
import { Playback } from "../playback/playback.ts";
import { choiceOf, findChoice, type Track } from "../playback/tracks.ts";
import { Subtitles } from "./subtitles.ts";
import { Timeshift } from "./timeshift.ts";

export class WeirVideo extends MediaTracksMixin(CustomVideoElement) {
  /** CustomVideoElement calls these for the properties of a video element. */
  declare get?: (name: string) => unknown;
  declare set?: (name: string, value: unknown) => void;

  playback: Playback | undefined;
  subtitles: Subtitles | undefined;
  /** The language of the audio, if the viewer has no choice. */
  #onlyLanguage: string | undefined;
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
    const subtitles = new Subtitles(playback, () => this.#audio?.language ?? this.#onlyLanguage);
    playback.lifetime.on(this.audioTracks, "change", () => {
      if (this.readyState > 1) this.#chosen.audio = this.#audio?.label;
      subtitles.show();
    });
    this.subtitles = subtitles;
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
    this.playback = this.subtitles = this.#onlyLanguage = this.get = this.set = undefined;
    this.audioTracks.onchange = this.videoRenditions.onchange = () => {};
    for (const old of [...this.audioTracks]) this.removeAudioTrack(old);
    this.#chosen = {};
  }

  /** Media Chrome offers these, so they lack forced subtitles. It needs the same object each time. */
  readonly #offered = {
    [Symbol.iterator]: () => {
      const forced = this.subtitles?.all().flatMap((track) => (track.forced ? track.text : []));
      return [...this.nativeEl.textTracks].filter((text) => !forced?.includes(text)).values();
    },
    addEventListener: (type: string, listener: () => void) => this.nativeEl.textTracks.addEventListener(type, listener),
    removeEventListener: (type: string, listener: () => void) =>
      this.nativeEl.textTracks.removeEventListener(type, listener),
  };

  get textTracks() {
    return this.#offered as unknown as TextTrackList;
  }

  get #audio() {
    return [...this.audioTracks].find((track) => track.enabled);
  }

  /** What a profile keeps of the audio that plays. */
  get audioChoice() {
    return this.#audio && choiceOf(this.#audio, [...this.audioTracks]);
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
  #chosen: { rendition?: string; audio?: string } = {};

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

  #showAudio(all: Track[], select: (index: number) => void) {
    for (const old of [...this.audioTracks]) this.removeAudioTrack(old);
    this.#onlyLanguage = all[0]?.language;
    if (all.length < 2) return;
    const chosen = this.#audioAmong(all) ?? all.find((t) => t.default) ?? all[0];
    all.forEach((audio, i) => {
      const track = this.addAudioTrack(audio.kind ?? "main", audio.label, audio.language);
      track.id = `${i}`;
      track.enabled = audio === chosen;
    });
    this.audioTracks.onchange = () => this.#audio && select(Number(this.#audio.id));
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
      this.#showAudio(
        audioTracks.map((t) => ({
          label: t.name,
          language: t.lang ?? "",
          kind: t.characteristics,
          default: t.default,
        })),
        (i) => {
          if (hls.media && hls.audioTrack !== i) hls.audioTrack = i;
        },
      ),
    );
  }

  /** Returns the audio that the viewer wants, or undefined if the stream decides. */
  #audioAmong<T extends Track>(all: T[]): T | undefined {
    return all.find((t) => t.label === this.#chosen.audio) ?? findChoice(all, languages().audio);
  }

  #chooseNatively() {
    const audios = [...this.audioTracks];
    const audio = this.#audioAmong(audios);
    if (audio) for (const track of audios) track.enabled = track === audio;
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
        audios.map((t) => ({
          label: t.label ?? t.language,
          language: t.language,
          kind: `${t.roles}`,
          default: t.active,
        })),
        (i) => isPlaying() && audios[i] && !shaka.getAudioTracks()[i]?.active && shaka.selectAudioTrack(audios[i]),
      );
    });
  }
}

interface Rendition {
  width?: number;
  height?: number;
  bitrate?: number;
}

customElements.define("weir-video", WeirVideo);
