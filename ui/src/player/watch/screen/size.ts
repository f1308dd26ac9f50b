// The size of subtitles. It belongs to the screen, so the device keeps it and no profile.

import { signal } from "@preact/signals";

const sizes = ["normal", "large", "huge", "small"] as const;

type Size = (typeof sizes)[number];

const key = "weir-subtitle-size";

function kept(): Size | undefined {
  try {
    return sizes.find((size) => size === localStorage.getItem(key));
  } catch {
    return undefined; // The browser allows this page no storage.
  }
}

export const subtitleSize = signal<Size>(kept() ?? "normal");

subtitleSize.subscribe((size) => (document.documentElement.dataset.subtitles = size));

export function nextSubtitleSize() {
  subtitleSize.value = sizes[sizes.indexOf(subtitleSize.value) + 1] ?? "normal";
  try {
    localStorage.setItem(key, subtitleSize.value);
  } catch {
    // Without storage the choice holds for this page.
  }
}
