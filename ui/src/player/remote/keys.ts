// The keys of remote controls and keyboards, by what they mean.

/** Each key's values of `KeyboardEvent.key`, and the key codes of webOS, Tizen (from 10000) and HbbTV, which send no such value. */
const keys = {
  left: ["ArrowLeft", 37],
  up: ["ArrowUp", 38],
  right: ["ArrowRight", 39],
  down: ["ArrowDown", 40],
  ok: ["Enter", 13],
  back: ["Escape", "Backspace", "GoBack", "BrowserBack", 461, 10009],
  channelUp: ["ChannelUp", "PageUp", 33, 427],
  channelDown: ["ChannelDown", "PageDown", 34, 428],
  lastChannel: ["MediaLast", "ColorF0Red", 403, 10190],
  play: ["MediaPlay", 415],
  pause: ["MediaPause", 19],
  playPause: ["MediaPlayPause", 179, 402, 10252],
  stop: ["MediaStop", 413],
  rewind: ["MediaRewind", 412],
  forward: ["MediaFastForward", 417],
  next: ["MediaTrackNext", 10233],
  previous: ["MediaTrackPrevious", 10232],
  info: ["Info", 457],
  guide: ["Guide", 458],
  subtitles: ["Subtitle", "ClosedCaptionToggle", 460, 10221],
};

export type Direction = "left" | "right" | "up" | "down";
export type Digit = `${0 | 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9}`;
export type Key = keyof typeof keys | Digit;

export const isDirection = (key?: Key): key is Direction => /^(left|right|up|down)$/.test(key ?? "");
export const isDigit = (key?: string): key is Digit => /^\d$/.test(key ?? "");

/** Returns what a key means. The browser's shortcuts, and Backspace in a field, mean nothing to the app. */
export function keyOf(event: KeyboardEvent): Key | undefined {
  const { key, keyCode } = event;
  if (event.altKey || event.ctrlKey || event.metaKey || event.isComposing) return undefined;
  if (key === "Backspace" && event.target instanceof HTMLInputElement) return undefined;
  const character = key?.length === 1 ? key : String.fromCharCode(keyCode);
  if (isDigit(character)) return character;
  const names = Object.keys(keys) as (keyof typeof keys)[];
  return names.find((name) => keys[name].includes(key)) ?? names.find((name) => keys[name].includes(keyCode));
}

/** Gives the root the class `keys` while the viewer uses keys, which shows the focus. Chromium 79 has no `:focus-visible`. */
export function trackKeyUse() {
  const { classList } = document.documentElement;
  classList.toggle("keys", isTelevision());
  addEventListener("keydown", () => classList.add("keys"), true);
  addEventListener("pointerdown", () => classList.remove("keys"), true);
}

/** Whether the browser says that it is a television's. That only chooses defaults: keys work everywhere. */
export const isTelevision = () => /TV|Web0S|Tizen|BRAVIA|VIDAA|\bAFT/.test(navigator.userAgent);
