import assert from "node:assert/strict";
import { test } from "node:test";
import { keyOf } from "./keys.ts";

globalThis.HTMLInputElement = class {};

test("televisions' keys are known by their codes alone", () => {
  const meanings = [461, 10009, 33, 428, 10252, 55].map((keyCode) => keyOf({ key: "Unidentified", keyCode }));
  assert.deepEqual(meanings, ["back", "back", "channelUp", "channelDown", "playPause", "7"]);
});

test("the browser and fields keep their keys", () => {
  assert.equal(keyOf({ key: "ArrowLeft", keyCode: 37, altKey: true }), undefined);
  assert.equal(keyOf({ key: "Backspace", keyCode: 8, target: new HTMLInputElement() }), undefined);
  assert.equal(keyOf({ key: "Backspace", keyCode: 8 }), "back");
  assert.equal(keyOf({ key: "&", keyCode: 55 }), undefined);
});
