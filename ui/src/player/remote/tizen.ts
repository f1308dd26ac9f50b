// Samsung's API. The pages of an app's package have it, and those of a server may not.

interface Tizen {
  tvinputdevice?: { registerKey(name: string): void };
  application?: { getCurrentApplication(): { exit(): void } };
}

export const tizen = (): Tizen | undefined => Reflect.get(window, "tizen");

/** Samsung's names for the keys of keys.ts. Only the arrows, OK and Return come without being registered. */
const names = `0 1 2 3 4 5 6 7 8 9 ChannelUp ChannelDown PreviousChannel MediaPlay MediaPause MediaPlayPause MediaStop
MediaRewind MediaFastForward MediaTrackPrevious MediaTrackNext Info Guide Caption ColorF0Red`;

export function registerKeys() {
  for (const name of names.split(/\s/)) {
    try {
      tizen()?.tvinputdevice?.registerKey(name);
    } catch (error) {
      console.warn(`The key ${name} stays the television's.`, error); // This model lacks it.
    }
  }
}
