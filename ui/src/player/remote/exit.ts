// Ends the app by what a television's maker offers. The app and the launcher of its package share this.

import { setScreenSaver, tizen } from "./tizen.ts";

/** Returns whether the page has an API for it. webOS asks the viewer itself, or shows its own Home. */
export function exitByAPI(): boolean {
  // LG's library webOSTV.js only passes the call on to the object that the television gives each page of an app.
  const webOS = ["webOS", "webOSSystem", "PalmSystem"]
    .map((name) => Reflect.get(window, name))
    .find((api) => api?.platformBack);
  const application = tizen()?.application;
  setScreenSaver(true);
  if (webOS) webOS.platformBack();
  else application?.getCurrentApplication().exit();
  return !!(webOS || application);
}
