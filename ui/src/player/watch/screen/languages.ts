import { useLayoutEffect } from "preact/hooks";
import { setLanguages } from "../../memory/memory.ts";
import { Lifetime } from "../../playback/lifetime.ts";
import type { WeirVideo } from "../video.ts";

/** Remembers the languages that the viewer chooses. What a title plays for lack of them is no choice. */
export function useChosenLanguages(media: WeirVideo) {
  useLayoutEffect(() => {
    const lifetime = new Lifetime();
    const after = (request: string, note: () => void) =>
      lifetime.on(media.parentElement as HTMLElement, `media${request}request`, () => setTimeout(note));
    after("audiotrack", () => {
      const audio = [...media.audioTracks].find((track) => track.enabled)?.language;
      if (audio) setLanguages({ audio });
    });
    for (const verb of ["show", "disable", "toggle"]) {
      after(`${verb}subtitles`, () => {
        const shown = [...media.nativeEl.textTracks].find((track) => track.mode === "showing");
        setLanguages({ subtitles: shown ? shown.language : "off" });
      });
    }
    return lifetime.end;
  }, [media]);
}
