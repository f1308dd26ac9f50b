import assert from "node:assert/strict";
import { test } from "node:test";
import { steadyURL } from "./playlists.ts";

test("only the playlist's own name changes in the steady form", () => {
  assert.equal(steadyURL("/live/index.m3u8x/index.m3u8?a"), "/live/index.m3u8x/steady.m3u8?a");
});
