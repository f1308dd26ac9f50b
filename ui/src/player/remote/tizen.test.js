import assert from "node:assert/strict";
import { test } from "node:test";
import { keyOf } from "./keys.ts";
import { registerKeys } from "./tizen.ts";

/** The keys that a Samsung television sends only once they are registered, with their codes. */
const codes = `0=48 1=49 2=50 3=51 4=52 5=53 6=54 7=55 8=56 9=57 Minus=189 VolumeUp=447 VolumeDown=448 VolumeMute=449
ChannelUp=427 ChannelDown=428 ChannelList=10073 PreviousChannel=10190 MediaPlayPause=10252 MediaRewind=412
MediaFastForward=417 MediaPlay=415 MediaPause=19 MediaStop=413 MediaRecord=416 MediaTrackPrevious=10232
MediaTrackNext=10233 ColorF0Red=403 ColorF1Green=404 ColorF2Yellow=405 ColorF3Blue=406 Tools=10135 Info=457 Source=10072
Exit=10182 Caption=10221 PictureSize=10140 Teletext=10200 MTS=10195 Search=10225 Guide=458`;

test("the app registers the keys that it uses, and leaves the others to the television", () => {
  const registered = [];
  globalThis.window = { tizen: { tvinputdevice: { registerKey: (name) => registered.push(name) } } };
  registerKeys();
  const keys = codes.split(/\s/).map((key) => key.split("="));
  const used = keys.filter(([, code]) => keyOf({ keyCode: Number(code) })).map(([name]) => name);
  assert.deepEqual(registered.sort(), used.sort());
});
