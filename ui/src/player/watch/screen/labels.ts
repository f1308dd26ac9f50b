// Gives Media Chrome its labels from the app's file for the viewer's language.

import { addTranslation, setLanguage } from "media-chrome/dist/utils/i18n.js";
import { type TextKey, t } from "../../texts/texts.ts";

/** Media Chrome has most of these twice: capitalised for a tooltip, and in lower case for screen readers. */
const labels: Record<string, TextKey> = {
  Play: "player.play",
  Pause: "control.pause",
  Mute: "control.mute",
  Unmute: "player.soundOn",
  Audio: "control.audio",
  "audio tracks": "control.audio",
  Captions: "control.subtitles",
  "closed captions": "control.subtitles",
  Off: "control.off",
  Quality: "control.quality",
  Auto: "control.auto",
  "Enter fullscreen mode": "control.fullscreen",
  "Exit fullscreen mode": "control.leaveFullscreen",
  "Enter picture in picture mode": "control.pip",
  "Exit picture in picture mode": "control.leavePip",
  "Start airplay": "control.airplay",
  "Stop airplay": "control.airplay",
  "video player": "control.player",
  volume: "control.volume",
  seek: "screen.progress",
  "media loading": "player.loading",
  "video not loaded, unknown time.": "player.loading",
  live: "screen.live",
  "playing live": "screen.live",
  "seek to live": "screen.goLive",
};

export function translateControls() {
  const texts: Record<string, string> = {
    "playback time": " ", // Without a label, the time that it shows names the display.
    "{currentTime} of {totalTime}": "{currentTime} / {totalTime}",
    "{time} remaining": "−{time}",
  };
  for (const [label, key] of Object.entries(labels)) texts[label] = texts[label.toLowerCase()] = t(key);
  for (const unit of ["hour", "minute", "second"] as const) {
    texts[unit] = t(`control.${unit}`);
    texts[`${unit}s`] = t(`control.${unit}s`);
  }
  addTranslation("app", texts as Parameters<typeof addTranslation>[1]);
  setLanguage("app");
  // The controller was in the page before its labels.
  document.querySelector("media-controller")?.setAttribute("aria-label", t("control.player"));
}
