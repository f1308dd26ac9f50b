// Decides which subtitles show. Media Chrome, the engines and a native player all follow the modes of the video
// element's text tracks, which each load replaces.

import { languages } from "../memory/memory.ts";
import type { Playback } from "../playback/playback.ts";
import { choiceOf, findChoice, forcedFor, type Track } from "../playback/tracks.ts";

/** For so many milliseconds after a track was added, the browser may show subtitles of its own choice. */
const settles = 1000;

const isShowing = ({ text }: { text: TextTrack }) => text.mode === "showing";

export class Subtitles {
  readonly playback: Playback;
  readonly audioLanguage: () => string | undefined;
  /** The name of those that the viewer has chosen for this title, or "" for none. It holds through further loads. */
  #chosen: string | undefined;
  /** The ordinary subtitles that this has shown last. Any others are the viewer's choice. */
  #shown: TextTrack | undefined;
  /** The timer that runs while a change is the browser's, or else 0. */
  #settling = 0;

  constructor(playback: Playback, audioLanguage: () => string | undefined) {
    this.playback = playback;
    this.audioLanguage = audioLanguage;
    const { video, lifetime } = playback;
    lifetime.on(video.textTracks, "addtrack", () => {
      clearTimeout(this.#settling);
      this.#settling = setTimeout(() => (this.#settling = 0), settles);
      this.show();
    });
    lifetime.on(video, "loadeddata", this.show);
    lifetime.on(video.textTracks, "change", () => {
      const showing = this.#ordinary();
      const isChoice = video.readyState > 1 && !this.#settling && showing?.text !== this.#shown;
      if (isChoice) this.#chosen = showing?.label ?? "";
      this.show();
    });
  }

  /** Keeps what the viewer is choosing in a menu. The event of that change could come during a seek, and not count. */
  expectChoice() {
    Promise.resolve().then(() => (this.#chosen = this.#ordinary()?.label ?? ""));
  }

  /** Returns the element's subtitles, with what the engine knows of them. */
  all(): (Track & { text: TextTrack })[] {
    const { video, hls, shaka } = this.playback;
    const texts = [...video.textTracks].filter(({ kind }) => /subtitles|captions|forced/.test(kind));
    return texts.map((text) => {
      const { label, language } = text;
      const inHLS = hls.peek()?.subtitleTracks.find((t) => t.name === label);
      const inDASH = shaka
        .peek()
        ?.getTextTracks()
        .find((t) => t.label === label);
      const kind = `${text.kind} ${inHLS?.characteristics ?? inDASH?.roles}`;
      const forced = inHLS?.forced || kind.includes("forced");
      return { text, label, language, kind, forced, default: inHLS?.default ?? inDASH?.primary };
    });
  }

  #ordinary(all = this.all()) {
    return all.find((track) => !track.forced && isShowing(track));
  }

  /** What a profile keeps of the subtitles that show. */
  get choice() {
    const all = this.all();
    const showing = this.#ordinary(all);
    return showing ? choiceOf(showing, all) : "off";
  }

  /** Shows the subtitles that the viewer wants, or else the stream's default, or else the forced ones. */
  readonly show = () => {
    const all = this.all();
    const { subtitles } = languages();
    // A native player follows the stream and the device's settings by itself.
    const byDefault = this.playback.native ? this.#ordinary(all) : all.find((track) => track.default && !track.forced);
    let wanted = subtitles === "off" ? undefined : (findChoice(all, subtitles) ?? byDefault);
    if (this.#chosen !== undefined) wanted = all.find(({ label }) => label === this.#chosen);
    this.#shown = wanted?.text;
    wanted ??= forcedFor(all, this.audioLanguage());
    for (const track of all) {
      if (isShowing(track) !== (track === wanted)) track.text.mode = track === wanted ? "showing" : "disabled";
    }
  };
}
