import assert from "node:assert/strict";
import { test } from "node:test";
import Hls from "hls.js";
import { errorController } from "./errors.ts";

globalThis.self = globalThis;
globalThis.location = { href: "http://own/" };

const playlist = `#EXTM3U
#EXT-X-CONTENT-STEERING:SERVER-URI="steering.json",PATHWAY-ID="own"
#EXT-X-STREAM-INF:BANDWIDTH=1000,PATHWAY-ID="own"
http://own/a.m3u8
#EXT-X-STREAM-INF:BANDWIDTH=1000,PATHWAY-ID="other"
http://other/a.m3u8
`;

/** Answers the request for the multivariant playlist, and no other. */
class Loader {
  stats = { loading: {}, parsing: {} };
  load(context, _, { onSuccess }) {
    if (context.type !== "manifest") return;
    queueMicrotask(() => onSuccess({ url: context.url, data: playlist }, this.stats, context, null));
  }
  abort() {}
  destroy() {}
}

/** Returns the pathway that hls.js plays from after an append has failed with an exception of that name. */
async function pathwayAfter(t, name, config) {
  const hls = new Hls({ loader: Loader, autoStartLoad: false, ...config });
  t.after(() => hls.destroy());
  hls.loadSource("http://own/index.m3u8");
  await new Promise((parsed) => hls.once(Hls.Events.MANIFEST_PARSED, parsed));
  const error = new DOMException("appendBuffer failed", name);
  const data = { type: Hls.ErrorTypes.MEDIA_ERROR, details: Hls.ErrorDetails.BUFFER_APPEND_ERROR, fatal: false, error };
  hls.trigger(Hls.Events.ERROR, data);
  assert.equal(data.fatal, false);
  return hls.levels[0].pathwayId;
}

test("hls.js by itself leaves an edge when its SourceBuffer is busy", async (t) => {
  assert.equal(await pathwayAfter(t, "InvalidStateError"), "other");
});

test("the player stays with its edge when its SourceBuffer is busy", async (t) => {
  assert.equal(await pathwayAfter(t, "InvalidStateError", { errorController: errorController(Hls) }), "own");
});

test("the player leaves an edge whose media cannot be appended", async (t) => {
  assert.equal(await pathwayAfter(t, "Error", { errorController: errorController(Hls) }), "other");
});
