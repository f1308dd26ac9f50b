import { useLayoutEffect } from "preact/hooks";
import { setLanguages } from "../../memory/memory.ts";
import { Lifetime } from "../../playback/lifetime.ts";
import type { WeirVideo } from "../video.ts";

/** Remembers the tracks that the viewer chooses. What a title plays for lack of them is no choice. */
export function useChosenLanguages(media: WeirVideo) {
  useLayoutEffect(() => {
    const lifetime = new Lifetime();
    const video: HTMLVideoElement & { webkitDisplayingFullscreen?: boolean } = media.nativeEl;
    const noteAudio = () => {
      const audio = media.audioChoice;
      if (audio) setLanguages({ audio });
    };
    const subtitlesNow = () => media.subtitles?.choice ?? "off";
    const noteSubtitles = () => setLanguages({ subtitles: subtitlesNow() });
    const after = (request: string, note: () => void) =>
      lifetime.on(media.parentElement as HTMLElement, `media${request}request`, () => setTimeout(note));
    after("audiotrack", noteAudio);
    for (const verb of ["show", "disable", "toggle"]) {
      lifetime.on(media.parentElement as HTMLElement, `media${verb}subtitlesrequest`, () =>
        media.subtitles?.expectChoice(),
      );
      after(`${verb}subtitles`, noteSubtitles);
    }

    // In full screen an iPhone has its own menus, which make no requests. A title's start chooses tracks too.
    let known: { audio?: string; subtitles: string } | undefined;
    lifetime.on(video, "emptied", () => (known = undefined));
    lifetime.on(video, "timeupdate", () => {
      const inOwnMenus = video.webkitDisplayingFullscreen && video.readyState > 2;
      const now = inOwnMenus ? { audio: media.audioChoice, subtitles: subtitlesNow() } : undefined;
      if (known && now && now.audio !== known.audio) noteAudio();
      if (known && now && now.subtitles !== known.subtitles) noteSubtitles();
      known = now;
    });
    return lifetime.end;
  }, [media]);
}
