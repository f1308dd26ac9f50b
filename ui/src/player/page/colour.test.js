import assert from "node:assert/strict";
import { test } from "node:test";
import { accentOf } from "./colour.ts";

test("text on the operator's colour is black or white, whichever can be read", () => {
  assert.deepEqual(accentOf("#FFCC00"), { "--accent": "rgb(255,204,0)", "--on-accent": "#000" });
  assert.deepEqual(accentOf("#e50914"), { "--accent": "rgb(229,9,20)", "--on-accent": "#fff" });
});

test("black becomes a grey that shows on the page", () => {
  assert.ok(/\d+/.exec(accentOf("#000000")["--accent"])[0] > 90);
});

test("what is no colour changes nothing", () => {
  assert.deepEqual(accentOf("red; background: url(x)"), {});
});
