// Samsung's API. The pages of an app's package have it, and those of a server may not.

interface Tizen {
  tvinputdevice?: { registerKey(name: string): void };
  application?: { getCurrentApplication(): { exit(): void } };
}

export const tizen = (): Tizen | undefined => Reflect.get(window, "tizen");

interface AppCommon {
  AppCommonScreenSaverState: { SCREEN_SAVER_ON: number; SCREEN_SAVER_OFF: number };
  setScreenSaver(state: number, onsuccess: () => void, onerror: (error: unknown) => void): void;
}

/** Allows or forbids the screen saver, and returns whether the page has the API for that. */
export function setScreenSaver(on: boolean): boolean {
  const warn = (error: unknown) => console.warn("The screen saver stays as it is.", error);
  try {
    const api: AppCommon | undefined = Reflect.get(window, "webapis")?.appcommon;
    api?.setScreenSaver(api.AppCommonScreenSaverState[on ? "SCREEN_SAVER_ON" : "SCREEN_SAVER_OFF"], () => {}, warn);
    return !!api;
  } catch (error) {
    warn(error);
    return false;
  }
}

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
